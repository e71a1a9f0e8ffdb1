using System.Text.RegularExpressions;

namespace MailCluster.Import.Users;

/// <summary>Finds the columns of a table by their meaning, and tracks which of them have been used.</summary>
internal sealed partial class UserColumns(string[] headings)
{
    /// <summary>The names of address columns, in order of precedence.</summary>
    public static readonly string[] Address =
    [
        "primarysmtpaddress", "address", "email", "emailaddress", "mail", "mailaddress", "primaryemail", "username",
        "user", "login", "mailbox", "windowsemailaddress", "userprincipalname", "source", "localpart", "mailname",
    ];

    public static readonly string[] Hash =
        ["hash", "passwordhash", "crypt", "cryptedpassword", "encryptedpassword", "hashedpassword", "nthash"];

    public static readonly string[] Password = ["password", "passwd", "userpassword", "pass", "pwd", .. Hash];

    /// <summary>The columns in which Exchange lists all addresses of a mailbox.</summary>
    public static readonly string[] ProxyAddresses = ["emailaddresses", "proxyaddresses"];

    public static readonly string[] Aliases = ["aliases", "alias", "emailaliases", .. ProxyAddresses];

    /// <summary>The columns that hold a mailbox's forwarding address in Exchange.</summary>
    public static readonly string[] MailboxForwarding = ["forwardingsmtpaddress", "forwardingaddress"];

    public static readonly string[] Targets =
    [
        "targets", "target", "goto", "destination", "forward", "forwards", "forwardto", "forwarding",
        .. MailboxForwarding,
    ];

    public static readonly string[] Tenant = ["tenant", "tenantname"];

    /// <summary>The columns with a user's whole name, in order of precedence.</summary>
    public static readonly string[] FullName =
        ["displayname", "fullname", "realname", "anzeigename", "name", "cn", "commonname"];

    public static readonly string[] Language = ["language", "preferredlanguage", "lang", "locale", "sprache"];

    public static readonly string[] FirstName = ["firstname", "givenname", "forename", "first", "vorname"];

    public static readonly string[] LastName = ["lastname", "surname", "familyname", "sn", "last", "nachname"];

    private readonly string[] _names = NamesOf(headings);
    private readonly Dictionary<string[], int[]> _found = [];
    private readonly HashSet<int> _used = [];

    public int Count => headings.Length;

    public IEnumerable<string> Unused =>
        headings.Where((heading, at) => !_used.Contains(at) && heading.Length > 0);

    /// <summary>Returns how many columns have a known name, or 0 if these cells cannot be the column names.</summary>
    public static int Score(string[] cells)
    {
        var names = NamesOf(cells);
        return !names.Any(Address.Contains) || cells.Any(static cell => cell.Contains('@') || cell.Count(':') > 1) ? 0
            : names.Count(static name => Address.Contains(name) || Password.Contains(name) || Aliases.Contains(name)
                || Targets.Contains(name) || AccountStatus.Columns.Contains(name) || Tenant.Contains(name)
                || QuotaCell.Columns.Contains(name));
    }

    public string Heading(int column) => headings[column];

    public string Name(int column) => _names[column];

    /// <summary>Returns the columns with one of these names, in the order of the names.</summary>
    public int[] Find(string[] names) => _found.TryGetValue(names, out var known) ? known : _found[names] =
        [.. names.SelectMany(name => Enumerable.Range(0, Count).Where(at => _names[at] == name))];

    /// <summary>Like <see cref="Find"/>, and marks the columns as used.</summary>
    public int[] Use(string[] names)
    {
        _used.UnionWith(Find(names));
        return Find(names);
    }

    public int Use(int column)
    {
        _used.Add(column);
        return column;
    }

    /// <summary>In a table of aliases with the columns "alias" and "target", the alias is the address.</summary>
    private static string[] NamesOf(string[] headings)
    {
        var names = Array.ConvertAll(headings, NameOf);
        if (!names.Any(Address.Contains) && names.Any(Targets.Contains)
            && Array.IndexOf(names, "alias") is >= 0 and var at)
        {
            names[at] = "address";
        }

        return names;
    }

    /// <summary>Ignores case, punctuation, remarks such as "[Required]", and the number in "Alias 2".</summary>
    public static string NameOf(string heading)
    {
        var name = string.Concat(Remark().Replace(heading, "").Where(char.IsLetterOrDigit)).ToLowerInvariant();
        var stem = name.TrimEnd("0123456789".ToCharArray());
        return stem is "alias" or "target" or "forward" ? stem : name;
    }

    [GeneratedRegex(@"(?<=\w\s?)(?:\[[^\[\]]*\]|\((?i:required|optional|s|es)\))")]
    private static partial Regex Remark();
}
