using System.Text.RegularExpressions;

namespace MailCluster.Import.Users;

/// <summary>Splits a field that lists addresses, and refuses whatever in it is not one.</summary>
internal static partial class AddressList
{
    private static readonly char[] Separators = [' ', '\t', ',', ';', '|', '\r', '\n', '\u00A0'];

    /// <summary>The types of Exchange's proxy addresses that are not mail addresses.</summary>
    private static readonly string[] OtherTypes =
        ["X500", "X400", "SIP", "SPO", "EUM", "EX", "CCMAIL", "MS", "NOTES", "GWISE", "FAX"];

    /// <summary>True for an empty cell, and for what databases and people write in its place.</summary>
    public static bool IsAbsent(string value) => value.Trim().ToUpperInvariant()
        is "" or "NULL" or @"\N" or "(NULL)" or "<NULL>" or "NONE" or "NAN" or "N/A" or "#N/A" or "-" or "{}" or "[]";

    /// <summary>Returns the addresses, or null after recording an error.</summary>
    public static List<string>? Read(string field, int line, UserList list)
    {
        if (IsAbsent(field))
        {
            return [];
        }

        // PowerShell, PostgreSQL and JSON put brackets around a list.
        field = field.Trim();
        field = field is ['{', .., '}'] or ['[', .., ']'] ? ListQuote().Replace(field[1..^1], "") : field;
        var words = new List<string>();
        var parts = TypePrefix().Split(field);
        for (var at = 0; at < parts.Length; at += 2)
        {
            var type = at == 0 ? "SMTP" : parts[at - 1].ToUpperInvariant();
            var some = Named().Replace(parts[at], " $1 ").Split(Separators, StringSplitOptions.RemoveEmptyEntries);
            if (type is "SMTP" or "MAILTO")
            {
                words.AddRange(some);
            }
            else if (OtherTypes.Contains(type))
            {
                // An X.500 or similar address contains spaces and semicolons. Plain addresses may still follow it.
                words.AddRange(some.Skip(1).Where(static word => word.Contains('@') && !word.Contains('=')));
            }
            else
            {
                words.Add(parts[at - 1] + ":");
            }
        }

        var fault = Command().IsMatch(field) ? "delivery to a command (|) is not supported"
            : words.Select(FaultOf).FirstOrDefault(static fault => fault is not null);
        if (fault is not null)
        {
            list.Fault(line, fault);
            return null;
        }

        // A backslash before a name stops further aliasing in Sendmail.
        return words.ConvertAll(static word => word.TrimStart('\\'));
    }

    private static string? FaultOf(string word) => word switch
    {
        _ when word.StartsWith(":include:", StringComparison.OrdinalIgnoreCase) =>
            $"{word} is not supported; write the addresses of that file in its place",
        _ when word.Contains(':') => $"{word} is a directive, not an address; remove it",
        ['/' or '~' or '.', ..] or ['"', '/', ..] => $"{word} is a file, and delivery to a file is not supported",
        ['$' or '%' or '&', ..] => $"{word} is a pattern or a directive, not an address",
        "REJECT" or "DISCARD" or "DEFER" or "DUNNO" or "OK" or "HOLD" or "devnull" or "null@localhost"
            or "spam@localhost" or "ham@localhost" => $"{word} is an action of the old server, not an address",
        _ when word.EndsWith("...", StringComparison.Ordinal) || word.EndsWith('…') =>
            "the list of addresses was cut off; export it again with Export-Csv",
        _ when TypeName().IsMatch(word) =>
            $"{word} is the name of a list, not its addresses; export it with @{{n='EmailAddresses';"
            + "e={$_.EmailAddresses -join ';'}}",
        _ when word.ToUpperInvariant() is "TRUE" or "FALSE" or "YES" or "NO" or "0" or "1" or "=" or "-" =>
            $"{word} is not an address",
        _ => null,
    };

    /// <summary>The admin center of Microsoft 365 joins addresses with "+", which may also be part of one.</summary>
    [GeneratedRegex(@"(?:^|[\s,;|+])([A-Za-z][A-Za-z0-9]{0,15}):")]
    private static partial Regex TypePrefix();

    [GeneratedRegex(@"(?:""[^""]*""\s*|[^\s,;<>@""]+\s+)*<([^<>]+)>", RegexOptions.NonBacktracking)]
    private static partial Regex Named();

    [GeneratedRegex(@"[""']\s?(?=,|$)|(?<=^|,\s?)[""']")]
    private static partial Regex ListQuote();

    /// <summary>
    /// Matches delivery to a command: "|" at the start of an item. Between names, "|" is a separator.
    /// </summary>
    [GeneratedRegex(@"(?:^|[,""])\s*\||\s\|\S", RegexOptions.NonBacktracking)]
    private static partial Regex Command();

    [GeneratedRegex(@"^(?:System|Microsoft)\.[^@]+$")]
    private static partial Regex TypeName();
}
