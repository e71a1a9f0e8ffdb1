using System.Buffers;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Unicode;
using MailCluster.Shared.Imap;
using MimeKit;

namespace MailCluster.Frontend.Imap;

/// <summary>What SEARCH looks at in the text of a message: words as people read them, whatever encoded them.</summary>
internal sealed class SearchedMessage(ReadOnlyMemory<byte> header, string? body = null) : ISearchedText
{
    /// <summary>Octets of the texts of one message, as they are stored; what is beyond is not looked at.</summary>
    private const int OctetsMost = 4 * 1024 * 1024;

    private static readonly SearchValues<string> LooseAt =
        SearchValues.Create([" @", "@ ", ")@", "@("], StringComparison.Ordinal);

    private static readonly string[] AddressFields = ["FROM", "TO", "CC", "BCC"];

    /// <summary>A client that searches while its user types asks for the same field again and again.</summary>
    private DecodedField? _lastField;

    /// <summary>Webmail sorts by it for each page. In a box, so that other threads see all of it or nothing.</summary>
    private StrongBox<DateTimeOffset?>? _sentAt;

    public string? Body { get; } = body;

    public DateOnly? Sent => SentAt is { } sent ? DateOnly.FromDateTime(sent.DateTime) : null;

    /// <summary>In the zone of its writer; null: there is no date that can be read.</summary>
    public DateTimeOffset? SentAt => (_sentAt ??= new(
        First("Date") is { } date && MimeKit.Utils.DateUtils.TryParse(date, out var sent) ? sent : null)).Value;

    public string Header => field ??= HeaderText.All(header);

    /// <summary>Null: the message is gone.</summary>
    public static async ValueTask<SearchedMessage?> ReadAsync(MessageText text, SearchDepth depth)
    {
        if (await text.ReadHeaderAsync(HeaderText.OctetsMost).ConfigureAwait(false) is not { } header)
        {
            return null;
        }

        return new(
            HeaderText.Shorten(header).ToArray(),
            depth == SearchDepth.Header ? null
                : ComposedText.Of(await ReadBodyAsync(text, header.Length).ConfigureAwait(false)));
    }

    public IEnumerable<string> Field(string name) =>
        (_lastField is { } last && last.Name == name ? last : _lastField = new(name, [.. Decode(name)])).Values;

    /// <summary>All that a search key may look at. A value alone need not be decoded as its whole field is.</summary>
    public IEnumerable<string> AllTexts() =>
        [Header, Body ?? "", .. HeaderText.AllValues(header), .. AddressFields.SelectMany(Decode)];

    /// <summary>An address with blanks or comments around its @ also comes as the envelope has it.</summary>
    private IEnumerable<string> Decode(string name)
    {
        foreach (var value in HeaderText.Values(header, name))
        {
            yield return value;
            if (AddressFields.Contains(name) && value.AsSpan().ContainsAny(LooseAt)
                && InternetAddressList.TryParse(value, out var addresses))
            {
                yield return addresses.ToString();
            }
        }
    }

    /// <summary>Null: there is no such field.</summary>
    public string? First(string name) => HeaderText.Values(header, name).FirstOrDefault();

    /// <summary>As it was written; empty: there is no such field.</summary>
    public ReadOnlyMemory<byte> FirstRaw(string name) => HeaderText.RawValues(header, name).FirstOrDefault();

    /// <summary>All texts in it, with the names of attached files and the headers of attached messages.</summary>
    private static async ValueTask<string> ReadBodyAsync(MessageText text, int headerOctets)
    {
        try
        {
            var tree = await MimeTree.ReadAsync(text).ConfigureAwait(false);
            var (texts, left) = (new List<string>(), OctetsMost);
            var parts = new MimeIterator(tree.Message);
            while (left > 0 && parts.MoveNext())
            {
                if (parts.Current is MimePart { FileName: { } name })
                {
                    texts.Add(name);
                }

                if (parts.Current is MimePart part and (TextPart or MessageDeliveryStatus))
                {
                    var words = await tree.ReadTextAsync(part, left).ConfigureAwait(false);
                    texts.Add(part is TextPart { IsHtml: true } ? HtmlText.Of(words, withLinks: true) : words);
                    left -= (int)Math.Min(tree.OctetsOf(part), left);
                }
                else if (parts.Current is MimeKit.MessagePart { Message: { } message })
                {
                    texts.AddRange(message.Headers.Select(static field => $"{field.Field}: {field.Value}"));
                }
            }

            return string.Join('\n', texts);
        }
        catch (FormatException)
        {
            // FETCH shows such a message as one text, too.
            var octets = await text.ReadRangeAsync(headerOctets, Math.Min(text.Length, headerOctets + OctetsMost))
                .ConfigureAwait(false);
            return (Utf8.IsValid(octets) ? Encoding.UTF8 : Encoding.Latin1).GetString(octets);
        }
    }

    private sealed record DecodedField(string Name, string[] Values);
}
