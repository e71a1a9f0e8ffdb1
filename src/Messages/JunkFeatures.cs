using System.IO.Hashing;
using System.Runtime.InteropServices;
using System.Text.RegularExpressions;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Learning;
using MailCluster.Shared.Mailboxes.Folders;
using MimeKit;

namespace MailCluster.Messages;

/// <summary>
/// Reduces a message to keyed hashes of what the classifier looks at: its words, link hosts and part types, a few
/// header fields, and our checks of its sender. Fields that name the recipient are left out, so a message has the same
/// features before and after its delivery. Stored lessons hold these hashes, so their definitions must not change.
/// </summary>
internal sealed partial class JunkFeatures
{
    /// <summary>Only this much of a message is read.</summary>
    public const int OctetsMax = 128 * 1024;

    private const int TextOctetsMax = 64 * 1024;
    private const int FeaturesMax = 2000;
    private const int FieldLengthMax = 1000;
    private const int PartsMax = 50;
    private const int WordLengthMax = 24;

    /// <summary>From here on, most scripts put no spaces between words, so pairs of characters count instead.</summary>
    private const char FirstIdeograph = '\u2E80';

    private static readonly string[] WordFields =
        ["Subject", "X-Mailer", "User-Agent", "List-Id", "Precedence", "X-Priority"];

    private static readonly string[] PresenceFields =
        ["In-Reply-To", "References", "List-Unsubscribe", "Reply-To", "Cc", "To", "Message-ID", "Date"];

    private readonly HashSet<uint> _hashes = [];
    private readonly LanguageGuess _language = new();
    private readonly long _seed;
    private bool _hasHtml;

    private JunkFeatures(long seed) => _seed = seed;

    private enum Kind
    {
        Word,
        Capitals,
        LinkHost,
        PartType,
        Charset,
        Present,
        Absent,
        AuthorDomain,
        Check,

        /// <summary>This and the following numbers stand for <see cref="WordFields"/>.</summary>
        Field,
    }

    /// <param name="beginning">The first <see cref="OctetsMax"/> bytes of the message.</param>
    /// <param name="resultsName">Our name in Authentication-Results fields.</param>
    /// <returns>Distinct hashes in ascending order, and the style of the text.</returns>
    public static async ValueTask<(uint[] Features, TextStyle Style)> ReadAsync(
        IBodyStore bodies, ReadOnlyMemory<byte> beginning, long seed, string resultsName)
    {
        var (features, length) = (new JunkFeatures(seed), (uint)beginning.Length);
        try
        {
            var text = new MessageText(
                bodies, default(FolderMessage) with { Octets = length, WireOctets = length }, beginning);
            var tree = await MimeTree.ReadAsync(text).ConfigureAwait(false);
            features.AddHeader(tree.Message.Headers, resultsName);
            await features.AddPartsAsync(tree).ConfigureAwait(false);
        }
        catch (Exception e) when (IsDueToMalformedMail(e))
        {
            features.Add(Kind.PartType, "malformed");
        }

        return ([.. features._hashes.Order()], new(features._language.Language, features._hasHtml));
    }

    public static bool IsDueToMalformedMail(Exception failure) => failure is FormatException or ArgumentException
        or InvalidOperationException or NotSupportedException or IndexOutOfRangeException;

    [GeneratedRegex("https?://([A-Za-z0-9._-]{1,253})")]
    private static partial Regex Link { get; }

    [GeneratedRegex(@"\b(?:spf|dkim|dmarc)=[a-z]{1,12}")]
    private static partial Regex CheckResult { get; }

    private static string Shorten(string? value) => value?[..Math.Min(value.Length, FieldLengthMax)] ?? "";

    private void AddHeader(HeaderList header, string resultsName)
    {
        foreach (var (at, name) in WordFields.Index())
        {
            AddWords(Kind.Field + at, Shorten(header[name]));
        }

        foreach (var name in PresenceFields)
        {
            Add(header.Contains(name) ? Kind.Present : Kind.Absent, name);
        }

        var author = Shorten(header[HeaderId.From]);
        Add(Kind.AuthorDomain, author.AsSpan(author.LastIndexOf('@') + 1).Trim("> "));
        if (header[HeaderId.AuthenticationResults] is { } results
            && results.StartsWith($"{resultsName};", StringComparison.OrdinalIgnoreCase))
        {
            foreach (var result in CheckResult.EnumerateMatches(results))
            {
                Add(Kind.Check, results.AsSpan(result.Index, result.Length));
            }
        }
    }

    private async ValueTask AddPartsAsync(MimeTree tree)
    {
        var room = (long)TextOctetsMax;
        foreach (var part in tree.Message.BodyParts.Take(PartsMax))
        {
            var header = tree.HeaderOf(part);
            Add(Kind.PartType, $"{header.Type}/{header.Subtype}");
            Add(Kind.Charset, PartHeader.Find(header.Parameters, "charset"));
            _hasHtml |= header.Is("text", "html");
            if (tree.IsText(part) && room > 0)
            {
                var text = await tree.ReadTextAsync(part, (int)room).ConfigureAwait(false);
                room -= tree.OctetsOf(part);
                foreach (var link in Link.EnumerateMatches(text))
                {
                    var url = text.AsSpan(link.Index, link.Length);
                    Add(Kind.LinkHost, url[(url.LastIndexOf('/') + 1)..]);
                }

                AddWords(Kind.Word, header.Is("text", "html") ? HtmlText.Of(text, withLinks: false) : text);
            }
        }
    }

    private void AddWords(Kind kind, ReadOnlySpan<char> text)
    {
        for (int at = 0, start = 0; at <= text.Length && _hashes.Count < FeaturesMax; at++)
        {
            var next = at < text.Length ? text[at] : ' ';
            if (next < FirstIdeograph && char.IsLetterOrDigit(next))
            {
                continue;
            }

            if (text[start..at] is { Length: > 1 and <= WordLengthMax } word)
            {
                Add(kind, word);
                if (kind == Kind.Word && word.Length > 2 && !word.ContainsAnyExceptInRange('A', 'Z'))
                {
                    Add(Kind.Capitals, word);
                }
            }

            if (next is '$' or '!' or '%' or >= FirstIdeograph)
            {
                Add(kind, text.Slice(at, next >= FirstIdeograph && at + 1 < text.Length ? 2 : 1));
            }

            start = at + 1;
        }
    }

    private void Add(Kind kind, ReadOnlySpan<char> text)
    {
        // The first field is the subject.
        if (kind is Kind.Word or Kind.Field)
        {
            _language.Add(text);
        }

        if (_hashes.Count < FeaturesMax)
        {
            Span<char> lower = stackalloc char[Math.Min(text.Length, 256)];
            text[..lower.Length].ToLowerInvariant(lower);
            _hashes.Add(unchecked((uint)XxHash3.HashToUInt64(MemoryMarshal.AsBytes(lower), _seed + (long)kind)));
        }
    }
}
