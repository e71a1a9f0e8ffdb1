using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sieve.Matching;

namespace MailCluster.Shared.Sieve.Syntax;

/// <summary>
/// Reads strings that have a syntax of their own. The compiler checks constant strings with these methods, and the
/// interpreter checks strings with variables after it has expanded them.
/// </summary>
internal static class SieveArguments
{
    private const int FieldNameLengthMax = 76;

    public static void CheckConstants(SieveNode node)
    {
        if (node.Tag("index")?.Value.Number == 0 || (node.Name is not ("addheader" or "duplicate")
            && node.Has("last") && !node.Has("index")))
        {
            throw new SieveException("Fields are selected with \":index\" and a number that starts at 1.");
        }

        if ((node.Tag("anychild") ?? node.Tag("piece")) is { } option && !node.Has("mime"))
        {
            throw new SieveException($"\":{option.Name}\" needs \":mime\".");
        }

        if (node.Tag("method") is { } method && RawText.Lower(method.Value.First.Text) != "mailto")
        {
            throw Invalid(method.Value.First.Text, "notification method. Use \"mailto\"");
        }

        Check(node.Tag("recipients")?.Value, Address);
        Check(node.Tag("from")?.Value, Address);
        Check(node.Tag("zone")?.Value, Zone);
        Check(node.Tag("specialuse")?.Value, SpecialUse);
        Check(node.Tag("importance")?.Value, Importance);
        Check(node.Tag("options")?.Value, NotifyOption);
        var first = node.Arguments.FirstOrDefault();
        switch (node.Name)
        {
            case "size" when !node.Has("limit"):
                throw new SieveException("\"size\" needs \":over\" or \":under\".");
            case "include" when !first!.First.IsConstant || !SieveScript.IsName(RawText.ToText(first.First.Text)):
                throw new SieveException($"{RawText.Quote(first.First.Text)} is not a valid script name.");
            case "redirect":
                Check(first, Address);
                break;
            case "fileinto":
                Check(first, Folder);
                break;
            case "addheader" or "deleteheader":
                Check(first, FieldName);
                break;
            case "address":
                Check(first, AddressFieldName);
                break;
            case "envelope":
                Check(first, EnvelopePart);
                break;
            case "date" or "currentdate":
                Check(node.Arguments[^2], DatePart);
                break;
            case "specialuse_exists":
                Check(node.Arguments[1], SpecialUse);
                break;
            case "notify":
                Check(first, NotifyMethod);
                break;
        }
    }

    public static string Address(string raw) => SieveAddress.Parse(raw) ?? throw Invalid(raw, "mail address");

    public static string Folder(string raw) =>
        RawText.ToText(raw) is var name && FolderName.IsValid(name) && RawText.From(name) == raw
            ? FolderName.Normalize(name) : throw Invalid(raw, "folder name");

    public static string FieldName(string raw) => raw.Length <= FieldNameLengthMax && SieveHeader.IsFieldName(raw)
        ? raw : throw Invalid(raw, "header field name");

    public static string EnvelopePart(string raw) => RawText.Lower(raw) is "from" or "to" or "auth"
        ? RawText.Lower(raw) : throw Invalid(raw, "envelope part. Use \"from\" or \"to\"");

    public static string DatePart(string raw) =>
        SieveDate.Parts.Contains(RawText.Lower(raw)) ? RawText.Lower(raw) : throw Invalid(raw, "date part");

    /// <summary>Returns minutes east of UTC.</summary>
    public static int Zone(string raw) =>
        SieveDate.ParseOffset(raw) ?? throw Invalid(raw, "time zone. Use an offset such as \"+0100\"");

    public static string SpecialUse(string raw) => raw is ['\\', _, ..] && SieveFlags.IsAtom(raw.AsSpan(1))
        ? raw : throw Invalid(raw, "special-use attribute. Use one such as \"\\\\Junk\"");

    public static int Importance(string raw) =>
        raw is [>= '1' and <= '3'] ? raw[0] - '0' : throw Invalid(raw, "importance. Use \"1\", \"2\" or \"3\"");

    public static MailtoUri NotifyMethod(string raw) =>
        MailtoUri.Parse(raw) ?? throw Invalid(raw, "notification method. Use one such as \"mailto:me@example.com\"");

    /// <summary>RFC 5435 §3.5. The mailto method has no options, so valid ones are ignored.</summary>
    private static string NotifyOption(string raw) =>
        raw.IndexOf('=') is > 0 and var length && char.IsAsciiLetterOrDigit(raw[0])
        && raw[..length].All(static octet => char.IsAsciiLetterOrDigit(octet) || octet is '.' or '-' or '_')
        && !raw.AsSpan().ContainsAny('\r', '\n', '\0')
            ? raw : throw Invalid(raw, "option. Use the form \"name=value\"");

    /// <summary>RFC 5228 §5.1 limits the test to fields with addresses. Any private field may have some.</summary>
    private static string AddressFieldName(string raw)
    {
        string[] endings = ["from", "to", "cc", "sender", "address", "path", "owner", "receipt", "requested", "author"];
        var name = RawText.Lower(raw);
        return name.StartsWith("x-", StringComparison.Ordinal) || name.StartsWith("for-", StringComparison.Ordinal)
            || name.EndsWith("recipient", StringComparison.Ordinal)
            || endings.Any(ending => name.EndsWith(ending, StringComparison.Ordinal))
                ? raw
                : throw new SieveException($"The field {RawText.Quote(raw)} has no addresses. Use \"header\".");
    }

    private static void Check<T>(SieveArgument? argument, Func<string, T> read)
    {
        foreach (var text in argument?.Strings ?? [])
        {
            if (text.IsConstant)
            {
                read(text.Text);
            }
        }
    }

    private static SieveException Invalid(string raw, string kind) =>
        new($"{RawText.Quote(raw)} is not a valid {kind}.");
}
