using MailCluster.Admin.Migration.OldMail;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;

namespace MailCluster.Import.Users;

/// <summary>Reads a <see cref="Table"/> of accounts whose old mail is to be imported.</summary>
internal sealed class OldAccountFile
{
    private static readonly string[] NewAddress =
    [
        "newaddress", "newemail", "newmailbox", "mailbox", "destination", "target", "user2", "neueadresse", "postfach",
    ];

    private static readonly string[] OldAddress = ["oldaddress", "oldemail", "oldmailbox", "source", "alteadresse"];

    /// <summary>Such a column holds the old address if another one holds the new address.</summary>
    private static readonly string[] AnyAddress =
        ["address", "email", "emailaddress", "mail", "adresse", "emailadresse"];

    private static readonly string[] Login =
        ["login", "user", "username", "olduser", "oldlogin", "user1", "benutzer", "benutzername"];

    private static readonly string[] Password =
    [
        "password", "oldpassword", "apppassword", "password1", "passwd", "pass", "passwort", "altespasswort",
        "kennwort",
    ];

    private static readonly string[] Server = ["server", "oldserver", "imapserver", "host", "oldhost", "host1"];
    private static readonly string[] Port = ["port", "port1"];
    private static readonly string[][] Kinds = [NewAddress, OldAddress, AnyAddress, Login, Password, Server, Port];

    private readonly UserList _notes = new(null);
    private readonly string? _defaultServer;

    /// <param name="defaultServer">The server of the rows that name none, or null.</param>
    public OldAccountFile(string text, string? defaultServer)
    {
        _defaultServer = defaultServer;
        if (Table.Find(TextFile.Lines(text), Score) is not { } table)
        {
            _notes.Fault(1, "no row names the columns; write a first row such as address,old address,password");
            return;
        }

        Read(table);
        if (Accounts.Count == 0 && Faults.Count == 0)
        {
            _notes.Fault(table.HeaderLine, "no account is listed below the column names");
        }
    }

    public List<OldAccount> Accounts { get; } = [];

    public List<ImportNote> Faults => _notes.Faults;

    /// <summary>The headings of the columns that were ignored.</summary>
    public List<string> Unused => _notes.Unused;

    private static int Score(string[] cells)
    {
        var names = Array.ConvertAll(cells, UserColumns.NameOf);
        var known = names.Count(static name => Kinds.Any(kind => kind.Contains(name)));
        var isHeader = known > 1 && names.Any(Password.Contains) && !cells.Any(static cell => cell.Contains('@'));
        return isHeader ? known : 0;
    }

    private static bool IsComment(Cell[] cells) => cells is [{ IsQuoted: false, Text: ['#', ..] }, ..];

    private void Read(Table table)
    {
        var columns = new UserColumns(Array.ConvertAll(table.Header, static cell => cell.Text.Trim()));
        if (Kinds.Select(columns.Use).FirstOrDefault(static same => same.Length > 1) is [var first, var second, ..])
        {
            _notes.Fault(
                table.HeaderLine,
                $"the columns {columns.Heading(first)} and {columns.Heading(second)} mean the same; remove one");
            return;
        }

        foreach (var (line, cells) in table.Titles)
        {
            if (!IsComment(cells) && cells.Length == columns.Count && cells[0].Text.Contains('@'))
            {
                _notes.Fault(
                    line, $"this row is above the column names in line {table.HeaderLine}; move it below them");
            }
        }

        foreach (var (line, cells) in table.ReadRows(_notes))
        {
            var isWhole = cells.Length >= columns.Count
                && cells[columns.Count..].All(static cell => string.IsNullOrWhiteSpace(cell.Text));
            var repeatsHeader = isWhole && table.Header.Index().All(one => one.Item.Text == cells[one.Index].Text);

            // A password may begin with #.
            var startsWithPassword = isWhole && columns.Find(Password) is [0];
            if (repeatsHeader || (IsComment(cells) && !startsWithPassword))
            {
                continue;
            }

            if (isWhole)
            {
                Take(table, columns, cells, line);
            }
            else
            {
                _notes.Fault(line, $"it has {cells.Length} columns, the row of column names has {columns.Count}");
            }
        }

        Unused.AddRange(columns.Unused);
    }

    private void Take(Table table, UserColumns columns, Cell[] cells, int line)
    {
        // Without a column for the new address, the address stays the same.
        var addressKind = Array.Find([NewAddress, AnyAddress, OldAddress], kind => columns.Find(kind).Length > 0);
        var address = Value(addressKind ?? Login);
        if (address is null || !address.Contains('@'))
        {
            _notes.Fault(line, "it has no whole address of a mailbox here");
            return;
        }

        var password = cells[columns.Find(Password)[0]];
        if (password.Text.Length == 0)
        {
            _notes.Fault(line, $"the password of {address} is empty");
            return;
        }

        if (table.HasOwnSpaces(password, cells))
        {
            _notes.Fault(line, $"the password of {address} has a space at its start or end; "
                + "remove the space, or put the password in quotes if the space is part of it");
            return;
        }

        var server = Value(Server) ?? _defaultServer;
        if (server is not null && !server.Contains(':') && Value(Port) is { } port)
        {
            server = $"{server}:{port}";
        }

        var oldAddress = Value(OldAddress) ?? (addressKind == NewAddress ? Value(AnyAddress) : null);
        Accounts.Add(new OldAccount(address, password.Text, oldAddress, Value(Login), server, line));

        string? Value(string[] kind) => columns.Find(kind) is [var at] && !AddressList.IsAbsent(cells[at].Text)
            ? SpreadsheetText.Unescape(cells[at].Text.Trim()) : null;
    }
}
