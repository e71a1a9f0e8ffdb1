using System.Buffers;
using System.Text;
using System.Text.RegularExpressions;
using MailCluster.Jmap.Core;
using MailCluster.Messages;
using MailCluster.Shared.Mime;
using MailCluster.Shared.Text;
using MimeKit.Utils;

namespace MailCluster.Jmap.Emails;

/// <summary>Presents the fields of a header in the forms of RFC 8621 §4.1.2.</summary>
/// <param name="charset">The likely charset of fields that are not UTF-8.</param>
internal sealed partial class HeaderReader(ReadOnlyMemory<byte> header, string? charset)
{
    /// <summary>Further addresses or ids of a field are left out, so that a sender cannot fill a response.</summary>
    public const int ItemsMax = 1000;

    private static readonly SearchValues<char> Specials = SearchValues.Create("()<>[]:;@\\,\" \t");

    public int Length => header.Length;

    private Func<string?> FindHint => field ??= CharsetHints.OfHeader(header, charset);

    /// <summary>Returns Normalization Form C, which changes no character before the combining marks.</summary>
    public static string Compose(string text) => text.AsSpan().ContainsAnyExceptInRange('\0', '\u02FF')
        ? CompatibilityComposition.NormalizeCanonically(text) : text;

    public static bool IsKnownCharset(string label) => label.ToUpperInvariant() is "US-ASCII" or "ASCII"
        || MailCharset.Find(label) is not null || MailCharset.DecodeByTable([], label) is not null;

    /// <summary>Returns the property "headers".</summary>
    public JsonArray ReadAll()
    {
        var fields = new JsonArray();
        var rest = HeaderSection.WithoutByteOrderMark(header.Span);
        for (; HeaderSection.FieldLength(rest) is > 0 and var length; rest = rest[length..])
        {
            if (HeaderSection.NameOf(rest[..length]) is { IsEmpty: false } name)
            {
                fields.Add((JsonNode)new JsonObject
                {
                    ["name"] = Encoding.ASCII.GetString(name),
                    ["value"] = Read(HeaderForm.Raw, rest[(rest.IndexOf((byte)':') + 1)..length]),
                });
            }
        }

        return fields;
    }

    public JsonNode? Read(HeaderProperty property)
    {
        var values = HeaderText.RawValues(header, property.Field).ToArray();
        return property.IsAll ? new JsonArray([.. values.Select(value => Read(property.Form, value.Span))])
            : values is [.., var last] ? Read(property.Form, last.Span) : null;
    }

    /// <summary>Unlike a search, this decodes only the encoded words that stand alone (RFC 8621 §4.1.2.2).</summary>
    /// <param name="raw">An unfolded value, as raw text (<see cref="FieldText"/>).</param>
    public string Decode(string raw)
    {
        if (!raw.AsSpan().ContainsAnyExceptInRange(' ', '~') && !raw.Contains("=?", StringComparison.Ordinal))
        {
            return raw;
        }

        // The words from start to end are adjacent, and are decoded together.
        var (text, start, end) = (new StringBuilder(), 0, 0);
        foreach (var word in EncodedWord().Matches(raw).Where(static word => IsKnownCharset(word.Groups[1].Value)))
        {
            if (end == 0 || raw.AsSpan(end..word.Index).ContainsAnyExcept(' ', '\t'))
            {
                AppendUpTo(word.Index);
                start = word.Index;
            }

            end = word.Index + word.Length;
        }

        AppendUpTo(raw.Length);
        return Compose(text.Replace("\0", "").ToString());

        void AppendUpTo(int next) => text
            .Append(EncodedWords.Decode(raw[start..end], FindHint).Where(static c => !char.IsControl(c)).ToArray())
            .Append(MailText.Decode(FieldText.Bytes(raw[end..next]), null, FindHint));
    }

    /// <summary>A quoted string has no encoded words (RFC 2047 §5). A NUL, dropped later, keeps them as text.</summary>
    private static IEnumerable<WrittenAddress> Split(ReadOnlySpan<byte> value) => AddressField.Parse(
        EnclosedText().Replace(FieldText.Unfold(value), static text => text.ValueSpan is ['"', .., '"']
            ? text.Value.Replace("=?", "=\0?", StringComparison.Ordinal) : text.Value)).Take(ItemsMax);

    private static JsonArray? ReadBracketed(string text) => CommentOrBracketed().Matches(text)
        .Select(static match => string.Concat(match.Groups[1].Value.Split(' ', '\t', '\r', '\n', '\0')))
        .Where(static item => item.Length > 0).Take(ItemsMax).ToJson() is { Count: > 0 } items ? items : null;

    /// <summary>Matches a quoted string, or a comment or encoded word, in which a quote has no meaning.</summary>
    [GeneratedRegex(@"""(?>[^""\\]+|\\.)*""?|\([^()]*\)|=\?[^? ]*\?.\?[^? ]*\?=")]
    private static partial Regex EnclosedText();

    [GeneratedRegex(@"\([^()]*\)|<([^<>]*)>")]
    private static partial Regex CommentOrBracketed();

    [GeneratedRegex(@"(?<![^ \t])=\?([^? \t*]{1,64})(?:\*[^? \t]{0,40})?\?[bBqQ]\?[^? \t]*\?=(?![^ \t])")]
    private static partial Regex EncodedWord();

    private JsonNode? Read(HeaderForm form, ReadOnlySpan<byte> value) => form switch
    {
        HeaderForm.Raw => Encoding.UTF8.GetString(value.TrimEnd("\r\n"u8)).Replace("\0", "", StringComparison.Ordinal),
        HeaderForm.Text => Decode(string.Concat(Encoding.Latin1.GetString(value).Split('\r', '\n')).TrimStart(' ')),
        HeaderForm.Addresses => new JsonArray(
            [.. Split(value).Where(static one => one.Host is not null).Select(ToJson)]),
        HeaderForm.GroupedAddresses => ReadGroups(value),
        HeaderForm.Date => DateUtils.TryParse(FieldText.Unfold(value), out var date) ? date.ToDate() : null,
        _ => ReadBracketed(Encoding.UTF8.GetString(value)),
    };

    private JsonArray ReadGroups(ReadOnlySpan<byte> value)
    {
        var (groups, members) = (new JsonArray(), (JsonArray?)null);
        foreach (var address in Split(value))
        {
            if (address.Host is null)
            {
                members = address.Mailbox is { } name ? Begin(Decode(name).Trim()) : null;
            }
            else
            {
                (members ??= Begin(null)).Add((JsonNode)ToJson(address));
            }
        }

        return groups;

        JsonArray Begin(string? name)
        {
            var addresses = new JsonArray();
            groups.Add((JsonNode)new JsonObject { ["name"] = name, ["addresses"] = addresses });
            return addresses;
        }
    }

    private JsonObject ToJson(WrittenAddress address)
    {
        var local = address.Mailbox?.Replace("\0", "", StringComparison.Ordinal) ?? "";
        var email = address.Host is "" ? local
            : $"{(local.AsSpan().ContainsAny(Specials) ? MimeUtils.Quote(local) : local)}@{address.Host}";
        return new()
        {
            ["name"] = Decode(address.Name ?? "").Trim() is { Length: > 0 } name ? name : null,
            ["email"] = Ascii.IsValid(email) ? email : MailText.Decode(FieldText.Bytes(email), null, FindHint),
        };
    }
}
