using System.Globalization;
using System.Text.RegularExpressions;

namespace MailCluster.Import.Users;

/// <summary>
/// Reads Dovecot's passwd-file, user:password:uid:gid:gecos:home:shell:extra fields, and shadow(5). As in Dovecot, a
/// password without a {SCHEME} is a crypt(3) hash.
/// </summary>
internal static partial class PasswdFile
{
    /// <summary>True if the first entry has a colon after its name and no line names columns.</summary>
    public static bool IsOne(string text)
    {
        var lines = TextFile.Lines(text);
        var first = Array.FindIndex(lines, static line => !IsSkipped(line.Trim()));
        return first >= 0 && Entry().IsMatch(lines[first].Trim())
            && !lines[first].StartsWith("dn: ", StringComparison.Ordinal)
            && !(Table.Find(lines)?.HeaderLine > first);
    }

    /// <param name="now">Accounts of a shadow file that expired before this time are suspended.</param>
    public static void Read(string text, UserList list, DateTimeOffset now)
    {
        HashSet<string> named = ["ALLOW_NETS", "NOLOGIN", "FAIL"];
        foreach (var (index, line) in TextFile.Lines(text).Index())
        {
            var fields = line.Split(':');
            if (IsSkipped(line.Trim()))
            {
                continue;
            }

            var (number, name) = (index + 1, fields[0].Trim());
            if (fields.Length < 2 || name.Length == 0)
            {
                list.Fault(number, "it is not user:password:…");
                continue;
            }

            var password = ExportedPassword.Read(fields[1], null, number, name, list);
            if (ExportedPassword.IsClear(password) && (fields[1] != fields[1].Trim()
                || (fields.Length == 3 && !fields[2].Trim().All(char.IsAsciiDigit))))
            {
                list.Fault(number, $"the password of {name} has a colon in it or a space at its start or end; "
                    + "correct it, or write it in base64 after {PLAIN.B64}");
                continue;
            }

            // An extra field is also recognized if colons are missing before it.
            var extras = string.Join(' ', fields[2..]).Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries)
                .Select(static extra => extra.Split('=')[0].ToUpperInvariant()).ToHashSet();
            if (extras.Contains("ALLOW_NETS"))
            {
                list.Warn(number, $"allow_nets of {name} is not imported: the user may log in from any address");
            }

            var isLoginName = list.LoginNames is not null && !name.Contains('@');
            var mailbox = isLoginName ? MailboxField(fields) : null;
            var ignored = ExtraNames(fields).Where(extra => mailbox is null || extra is not ("user" or "userdb_user"));
            foreach (var extra in ignored.Where(extra => named.Add(extra.ToUpperInvariant())))
            {
                list.Warn(number, $"the field {extra} is not imported, here or in later lines");
            }

            list.AddUser(
                number, mailbox ?? name, password, extras.Overlaps(["NOLOGIN", "FAIL"]) || HasExpired(fields, now),
                fullName: FullName(fields));
            if (isLoginName)
            {
                list.AddLoginName(number, name);
            }
        }
    }

    /// <summary>Extra fields come eighth, where a shadow file has numbers. Values may have colons.</summary>
    private static string[] Extras(string[] fields) =>
        string.Join(':', fields.Skip(7)).Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries);

    private static IEnumerable<string> ExtraNames(string[] fields) => Extras(fields)
        .Select(static extra => extra.Split('=')[0].Trim(':'))
        .Where(static extra => extra.Length > 0 && char.IsAsciiLetter(extra[0]));

    /// <summary>Dovecot's field "user" gives a login another mailbox name. A value with "%" is a template.</summary>
    private static string? MailboxField(string[] fields) => Extras(fields)
        .Select(static extra => extra.TrimStart(':').Split('=', 2))
        .LastOrDefault(static pair => pair is ["user" or "userdb_user", [_, ..] value] && !value.Contains('%'))?[1];

    /// <summary>The name is the first part of the gecos field. In a shadow file, that field is a number.</summary>
    private static string? FullName(string[] fields) =>
        fields is [_, _, _, _, var gecos, _, ..] && gecos.Any(char.IsLetter) && !gecos.AsSpan().ContainsAny('=', '/')
            ? gecos.Split(',')[0] : null;

    /// <summary>The eighth of shadow's nine fields is the day of expiry, counted from 1970.</summary>
    private static bool HasExpired(string[] fields, DateTimeOffset now) =>
        fields.Length == 9 && int.TryParse(fields[7], NumberStyles.None, CultureInfo.InvariantCulture, out var day)
        && day <= (now - DateTimeOffset.UnixEpoch).TotalDays;

    private static bool IsSkipped(string line) => line is "" or ['#', ..] or ['`', '`', '`', ..];

    [GeneratedRegex(@"^[^,;\t|:""{\[<]+:")]
    private static partial Regex Entry();
}
