using nietras.SeparatedValues;

namespace MailCluster.Import.Imap;

/// <param name="User">The login name on the old server.</param>
/// <param name="Password">Null to use the shared password, such as a master user's.</param>
/// <param name="Mailbox">The address of the destination mailbox.</param>
internal sealed record ImapUser(string User, string? Password, string Mailbox);

/// <summary>A CSV file (RFC 4180) of accounts. Its first line names the columns: user, mailbox, password.</summary>
internal static class ImapAccountList
{
    /// <summary>Returns the mailboxes by the names that ACLs use. A master login is "user*master".</summary>
    public static Dictionary<string, string> MailboxesOf(IEnumerable<ImapUser> users) => users
        .GroupBy(static user => user.User.Split('*')[0], static user => user.Mailbox, StringComparer.OrdinalIgnoreCase)
        .ToDictionary(static same => same.Key, static same => same.First(), StringComparer.OrdinalIgnoreCase);

    /// <exception cref="SourceFault">A column is missing, or a row is invalid.</exception>
    public static IReadOnlyList<ImapUser> Read(string text)
    {
        using var reader = Sep.Reader(static options => options with
        {
            HasHeader = false, Unescape = true, DisableColCountCheck = true,
        }).FromText(text);
        string[]? names = null;
        List<ImapUser> users = [];
        var line = 0;
        foreach (var row in reader)
        {
            line++;
            var cells = new string[row.ColCount];
            for (var column = 0; column < cells.Length; column++)
            {
                cells[column] = row[column].ToString();
            }

            if (cells.All(string.IsNullOrWhiteSpace))
            {
                continue;
            }

            if (names is null)
            {
                names = [.. cells.Select(static cell => cell.Trim().ToLowerInvariant())];
                if (!names.Contains("user"))
                {
                    throw new SourceFault("The first line has to name the columns: user, mailbox, password.");
                }

                continue;
            }

            var user = Cell("user")?.Trim();
            var mailbox = Cell("mailbox")?.Trim() ?? user;
            if (user is null || !mailbox!.Contains('@'))
            {
                throw new SourceFault($"Row {line} has no user, or no mailbox with its domain.");
            }

            users.Add(new ImapUser(user, Cell("password"), mailbox));

            string? Cell(string name) =>
                Array.IndexOf(names, name) is >= 0 and var at && at < cells.Length && cells[at].Length > 0
                    ? cells[at] : null;
        }

        return users.Count > 0 ? users : throw new SourceFault("The file lists no accounts.");
    }
}
