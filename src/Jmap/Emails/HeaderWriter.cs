using System.Text;
using System.Text.RegularExpressions;
using System.Text.Unicode;
using MailCluster.Jmap.Core;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Text;
using MimeKit.Utils;

namespace MailCluster.Jmap.Emails;

/// <summary>
/// Writes header fields from the forms of RFC 8621 §4.1.2. A draft may have invalid addresses, which MimeKit's address
/// types refuse. No value can begin another field.
/// </summary>
internal static partial class HeaderWriter
{
    /// <summary>The limit for a line with encoded words (RFC 2047 §2).</summary>
    private const int FoldAt = 76;

    /// <summary>RFC 5322 §2.1.1.</summary>
    private const int LineOctetsMax = 998;

    /// <summary>A longer address may not fit into a line. It is kept as a name, which can be folded anywhere.</summary>
    private const int AddressOctetsMax = 900;

    /// <summary>An encoded word of this many bytes fits into the first line of the usual fields.</summary>
    private const int OctetsPerWord = 39;

    /// <summary>Returns the field with its line ending, or null if the value is invalid for the form.</summary>
    public static string? Write(string name, HeaderForm form, JsonNode? value)
    {
        var text = form switch
        {
            HeaderForm.Raw => value.AsText(),
            HeaderForm.Text => value.AsText() is { } words ? Encode(words, isPhrase: false) : null,
            HeaderForm.Addresses => Join(value, ", ", Address),
            HeaderForm.GroupedAddresses => Join(value, ", ", Group),
            HeaderForm.MessageIds when value is JsonValue => MessageIds(value),
            HeaderForm.MessageIds => Join(value, " ", MessageIds),
            HeaderForm.URLs => Join(value, ", ", Bracketed),

            // MimeKit writes the offset -03:30 as "-03-30".
            _ => value.AsDate() is { } date ? TraceHeaders.DateText(date) : null,
        };
        var field = form == HeaderForm.Raw ? $"{name}:{text}" : Fold(name, text ?? "");
        return text is null || BrokenLine().IsMatch(field)
            || field.Split("\r\n").Any(static line => Encoding.UTF8.GetByteCount(line) > LineOctetsMax)
                ? null : field + "\r\n";
    }

    /// <summary>Accepts an id or a URL. Some clients add the angle brackets themselves.</summary>
    public static string? Bracket(string text) =>
        (text is ['<', .. var inner, '>'] ? inner : text) is { Length: > 0 } bare
        && !bare.Any(static c => c is < ' ' or '<' or '>') ? $"<{bare}>" : null;

    /// <summary>Returns ASCII that a reader decodes to the text. Control characters become spaces.</summary>
    public static string Encode(string text, bool isPhrase)
    {
        text = Controls().Replace(text, " ");
        if (Ascii.IsValid(text) && !text.Contains("=?", StringComparison.Ordinal) && !LongWord().IsMatch(text))
        {
            return isPhrase && !Atoms().IsMatch(text) ? MimeUtils.Quote(text) : text;
        }

        // MimeKit's encoder writes words that are too long, or that touch a quoted string.
        var (words, bytes) = (new List<string>(), new byte[OctetsPerWord]);
        var id = isPhrase ? "" : ListId().Match(text).Value;
        for (var rest = text.AsSpan(..^id.Length); !rest.IsEmpty;)
        {
            _ = Utf8.FromUtf16(rest, bytes, out var read, out var written);
            words.Add($"=?utf-8?b?{Convert.ToBase64String(bytes, 0, written)}?=");
            rest = rest[read..];
        }

        return string.Join(' ', words) + id;
    }

    private static string? Bracketed(JsonNode? item) =>
        item.AsText() is { } text && !text.Contains(' ') ? Bracket(text) : null;

    /// <summary>Also accepts the text of a whole field, which has any number of ids in angle brackets.</summary>
    private static string? MessageIds(JsonNode? item)
    {
        if (item.AsText() is { } text && string.IsNullOrWhiteSpace(BracketedId().Replace(text, "")))
        {
            return string.Join(' ', BracketedId().Matches(text).Select(static id => id.Value));
        }

        return Bracketed(item);
    }

    private static string? Join(JsonNode? list, string separator, Func<JsonNode?, string?> write) =>
        (list as JsonArray)?.Select(write).ToList() is { } items && !items.Contains(null)
            ? string.Join(separator, items.Where(static item => item!.Length > 0)) : null;

    private static string? Group(JsonNode? group)
    {
        var fields = new JsonFields(group as JsonObject ?? []);
        var (name, members) = (fields.Text("name"), Join(fields.Node("addresses"), ", ", Address));
        if (members is null || fields.CheckProperties() is not null)
        {
            return null;
        }

        // White space must follow an encoded word (RFC 2047 §5).
        var phrase = Encode(name?.Trim() ?? "", isPhrase: true);
        return phrase.Length == 0 ? members : $"{phrase}{(phrase[^1] == '=' ? " " : "")}: {members};";
    }

    private static string? Address(JsonNode? address)
    {
        var fields = new JsonFields(address as JsonObject ?? []);
        var name = fields.Text("name")?.Trim();
        var (pastedName, email) = PastedAddress.Split(Controls().Replace(fields.Text("email") ?? "", " "));
        if (address is not JsonObject || fields.CheckProperties() is not null)
        {
            return null;
        }

        name = string.IsNullOrEmpty(name) ? pastedName : name;
        email = email.Replace('\t', ' ').Trim();

        // With A-labels, the message does not need SMTPUTF8.
        var domain = email.LastIndexOf('@') + 1;
        if (domain > 0 && !Ascii.IsValid(email) && Ascii.IsValid(email.AsSpan(0, domain)))
        {
            // The conversion drops one final dot, which must not make a malformed address valid.
            email = email[..domain] + DomainName.ToAscii(email[domain..] + ".");
        }

        // An unfinished address must not become two, or swallow the next one.
        var written = SingleAddress().IsMatch(email) ? email : MimeUtils.Quote(email);
        if (FoldingPoint().Split(written).Any(static word => Encoding.UTF8.GetByteCount(word) > AddressOctetsMax))
        {
            return $"{Encode($"{name} {email}".Trim(), isPhrase: true)} <>";
        }

        if (name.Length > 0)
        {
            return $"{Encode(name, isPhrase: true)} <{written}>";
        }

        return PlainAddress().IsMatch(written) ? written : $"<{written}>";
    }

    private static string Fold(string name, string value)
    {
        var (field, lineStart) = (new StringBuilder(name).Append(':'), 0);
        foreach (var (index, word) in FoldingPoint().Split(" " + value).Index())
        {
            if (index > 0 && field.Length - lineStart + word.Length > FoldAt)
            {
                lineStart = field.Append("\r\n").Length;
            }

            field.Append(word);
        }

        return field.ToString();
    }

    [GeneratedRegex(@"(?<=[^ \t])(?=[ \t]+[^ \t])")]
    private static partial Regex FoldingPoint();

    [GeneratedRegex(@"<[^\x00-\x20<>]+>")]
    private static partial Regex BracketedId();

    /// <summary>Matches a NUL, and any line break that is not a fold.</summary>
    [GeneratedRegex(@"\x00|\r(?!\n[ \t]+[^ \t\r])|(?<!\r)\n")]
    private static partial Regex BrokenLine();

    [GeneratedRegex(@"[\x00-\x08\x0A-\x1F\x7F]+")]
    private static partial Regex Controls();

    [GeneratedRegex(@"(?<![!-~])[!-~]{400}|(?<![ \t])[ \t]{80}")]
    private static partial Regex LongWord();

    /// <summary>The end of a List-Id must not be encoded (RFC 2919 §3).</summary>
    [GeneratedRegex(@" <[A-Za-z0-9._-]{1,255}>\z")]
    private static partial Regex ListId();

    [GeneratedRegex(@"^(?>[\w'-]+ ?)*\z")]
    private static partial Regex Atoms();

    [GeneratedRegex(@"^[\w.+=-]+@[\w.-]+\z")]
    private static partial Regex PlainAddress();

    [GeneratedRegex(@"^(""(?>[^""\\]|\\.)*""|[^ ""()<>,:;@\[\]\\]*)(@([^ ""()<>,:;@\[\]\\]*|\[[\w.:]+\]))?\z")]
    private static partial Regex SingleAddress();
}
