using MailCluster.Actors.Accounts.Foreign;
using nietras.SeparatedValues;

namespace MailCluster.Frontend.Import.Users;

/// <summary>
/// Comma-separated values (RFC 4180) as spreadsheets, Exchange, Postfixadmin and mailcow write them. The first row
/// names the columns.
/// </summary>
internal static class CsvUsers
{
    private static readonly string[] AddressColumns =
    [
        "address", "email", "emailaddress", "mail", "primarysmtpaddress", "username", "user", "login", "mailbox",
        "userprincipalname",
    ];

    private const string NtHash = "nthash";

    /// <summary>What stands there is a hash, or a fault.</summary>
    private static readonly string[] HashColumns = ["hash", "passwordhash", "crypt", NtHash];

    private static readonly string[] PasswordColumns = ["password", "passwd", "userpassword", .. HashColumns];

    private static readonly string[] AliasColumns = ["aliases", "alias", "emailaddresses", "proxyaddresses"];

    private static readonly string[] TargetColumns =
        ["targets", "target", "goto", "destination", "forward", "forwardto", "forwardingsmtpaddress"];

    private static readonly string[] ActiveColumns = ["active", "enabled"];

    public static void Read(string text, UserList list)
    {
        var skipped = SkipPreamble(ref text, out var separator);
        Columns? columns = null;
        var next = skipped + 1;
        using var reader = Sep.Reader(options => options with
        {
            Sep = separator, HasHeader = false, Unescape = true, DisableColCountCheck = true,
        }).FromText(text);
        foreach (var row in reader)
        {
            // Counted here: Sep's number of the first row is one too high.
            var line = next;
            var whole = row.Span.ToString();
            next += whole.Count('\n') + 1;
            var cells = new string[row.ColCount];
            for (var column = 0; column < cells.Length; column++)
            {
                cells[column] = row[column].ToString();
            }

            if (cells.All(string.IsNullOrWhiteSpace))
            {
                continue;
            }

            if (whole.Count('"') % 2 != 0)
            {
                list.Fault(line, "a quotation mark is not closed");
                return;
            }

            if (columns is not null)
            {
                columns.Take(cells, line, list);
            }
            else if (Columns.Find(cells, line, list) is { } found)
            {
                columns = found;
            }
            else
            {
                return;
            }
        }

        if (columns is null)
        {
            list.Fault(1, "the file is empty");
        }
    }

    /// <summary>"sep=;" is for Excel, "#TYPE …" from Export-Csv.</summary>
    /// <returns>The number of lines that are gone.</returns>
    private static int SkipPreamble(ref string text, out Sep? separator)
    {
        separator = null;
        var lines = 0;
        while (text.StartsWith("sep=", StringComparison.OrdinalIgnoreCase)
            || text.StartsWith("#TYPE", StringComparison.OrdinalIgnoreCase))
        {
            if (text.Length > 4 && text[0] != '#' && text[4] is ',' or ';' or '\t' or '|')
            {
                separator = new Sep(text[4]);
            }

            var end = text.IndexOf('\n', StringComparison.Ordinal);
            text = end < 0 ? "" : text[(end + 1)..];
            lines++;
        }

        return lines;
    }

    /// <summary>Where the columns are that something is taken from; -1: there is none.</summary>
    /// <param name="PasswordName">Of the column, as it is compared.</param>
    private sealed record Columns(
        int Count, int Address, int Password, string PasswordName, int Aliases, int Targets, int Active)
    {
        public static Columns? Find(string[] heading, int line, UserList list)
        {
            if (heading.Any(name => name.Contains('@')))
            {
                list.Fault(line, "the first line has to name the columns, such as address,password,aliases");
                return null;
            }

            var names = heading.Select(Fold).ToArray();
            var password = Index(PasswordColumns);
            var found = new Columns(
                names.Length, Index(AddressColumns), password, password < 0 ? "" : names[password], Index(AliasColumns),
                Index(TargetColumns), Index(ActiveColumns));
            if (found.Address < 0)
            {
                list.Fault(line, "no column is called address, email or username");
                return null;
            }

            int[] used = [found.Address, found.Password, found.Aliases, found.Targets, found.Active];
            list.Unused.AddRange(heading.Where((name, at) => !used.Contains(at) && name.Trim().Length > 0));
            return found;

            int Index(string[] known) =>
                known.Select(name => Array.IndexOf(names, name)).FirstOrDefault(at => at >= 0, -1);
        }

        public void Take(string[] cells, int line, UserList list)
        {
            if (cells.Length != Count && (cells.Length < Count || cells[Count..].Any(cell => cell.Trim().Length > 0)))
            {
                list.Fault(line, $"it has {cells.Length} columns, the first line has {Count}");
                return;
            }

            var address = cells[Address].Trim();
            if (address.Length == 0)
            {
                list.Fault(line, "it has no address");
                return;
            }

            var password = Password < 0 ? "" : cells[Password];
            var targets = Targets < 0 ? [] : UserList.Split(cells[Targets]).ToList();
            if (password.Length > 0 || targets.Count == 0)
            {
                list.AddUser(line, address, Given(password), Active >= 0 && IsNo(cells[Active]));
            }

            if (targets.Count > 0)
            {
                list.AddAlias(line, address, targets);
            }

            foreach (var alias in Aliases < 0 ? [] : UserList.Split(cells[Aliases]))
            {
                // Exchange's "Alias" is the name without the domain.
                var whole = alias.Contains('@') ? alias : alias + address[Math.Max(address.LastIndexOf('@'), 0)..];
                if (!whole.Equals(address, StringComparison.OrdinalIgnoreCase))
                {
                    list.AddAlias(line, whole, [address]);
                }
            }
        }

        /// <summary>What is no hash is the password: {PLAIN} says so.</summary>
        private string? Given(string password) =>
            password.Length == 0 ? null
            : ForeignPassword.LooksLikeHash(password) ? password
            : PasswordName == NtHash ? $"{{NTLM}}{password}"
            : HashColumns.Contains(PasswordName) ? password
            : $"{{PLAIN}}{password}";

        private static bool IsNo(string cell) =>
            cell.Trim() is "0" || cell.Trim().Equals("false", StringComparison.OrdinalIgnoreCase)
            || cell.Trim().Equals("no", StringComparison.OrdinalIgnoreCase);

        private static string Fold(string name) =>
            string.Concat(name.Where(char.IsLetterOrDigit).Select(char.ToLowerInvariant));
    }
}
