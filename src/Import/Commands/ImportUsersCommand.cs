using System.CommandLine;
using System.Globalization;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Accounts.Foreign;
using MailCluster.Frontend.Admin;
using MailCluster.Frontend.Import;
using MailCluster.Frontend.Import.Users;

namespace MailCluster.Frontend.Commands;

/// <summary>"import users": a domain's users with their passwords, and its aliases, all or none.</summary>
internal sealed class ImportUsersCommand
{
    private const string Csv = "csv";
    private const string Passwd = "passwd-file";
    private const int ShownMax = 50;

    private readonly Terminal _terminal;
    private readonly AdminTarget _target = new();

    private readonly Argument<string> _path = new("file")
    {
        Description = "CSV whose first line names the columns (address, password, aliases, targets), or a passwd-file",
    };

    private readonly Option<string?> _format = new("--format")
    {
        Description = "csv, or passwd-file as Dovecot has it. Default: by what the file looks like",
    };

    private readonly Option<string?> _aliases = new("--aliases")
    {
        Description = "A file of aliases as well, in the form of Postfix's virtual(5)",
    };

    private readonly Option<string?> _domain = new("--domain") { Description = "Of names in the files without one" };

    private readonly Option<string?> _tenant = new("--tenant")
    {
        Description = "The customer whose all domains are. Default: that of the first domain, or its name",
    };

    private readonly Option<bool> _skip = new("--skip-existing")
    {
        Description = "Leaves users and aliases as they are that are there already, instead of refusing the file",
    };

    private readonly Option<bool> _dryRun = new("--dry-run") { Description = "Checks everything, writes nothing" };

    private readonly Option<bool> _json = new("--json") { Description = "One JSON object" };

    private ImportUsersCommand(Terminal terminal) => _terminal = terminal;

    public static Command Make(Terminal terminal)
    {
        var made = new ImportUsersCommand(terminal);
        made._format.AcceptOnlyFromAmong(Csv, Passwd);
        var command = new Command(
            "users", "Adds users with their old passwords, and aliases: all of a file or, when a line is wrong, none")
        {
            made._path, made._format, made._aliases, made._domain, made._tenant, made._skip, made._dryRun, made._json,
        };
        made._target.AddTo(command);
        command.SetExamples(
            "import users customers.csv --tenant 'Example Ltd' --dry-run",
            "import users /etc/dovecot/users --domain example.test --aliases /etc/postfix/virtual");
        command.SetAction(made.RunAsync);
        return command;
    }

    private async Task RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        var path = arguments.GetRequiredValue(_path);
        var list = new UserList(arguments.GetValue(_domain));
        ReadInto(list, path, arguments.GetValue(_format));
        Refuse(path, list.Faults);
        if (arguments.GetValue(_aliases) is { } aliases)
        {
            Read(aliases, text => VirtualAliases.Read(text, list));
            Refuse(aliases, list.Faults);
        }

        using var client = _target.Connect(arguments);
        var users = WithKeys(list.Users, _target.ScramIterations(arguments), cancellationToken, out var faults);
        Refuse(path, faults);
        var isDryRun = arguments.GetValue(_dryRun);
        var import = new NewImport(
            users, list.Aliases, arguments.GetValue(_tenant), arguments.GetValue(_skip), isDryRun);
        var result = await client.PostAsync(
            "imports", import, UserImportJson.Default.NewImport, UserImportJson.Default.ImportView, cancellationToken);
        if (result.CreatedTenant is { } created)
        {
            await NewTenantWarning.WriteAsync(_terminal, client, created, isDryRun, cancellationToken);
        }

        if (arguments.GetValue(_json))
        {
            _terminal.Json(result, UserImportJson.Default.ImportView);
        }
        else
        {
            Show(result, list, isDryRun);
        }

        Refuse(path, result.Faults);
    }

    private static void ReadInto(UserList list, string path, string? format) => Read(path, text =>
    {
        if ((format ?? Guess(text)) == Passwd)
        {
            PasswdFile.Read(text, list);
        }
        else
        {
            CsvUsers.Read(text, list);
        }
    });

    private static void Read(string path, Action<string> read)
    {
        try
        {
            read(TextFile.Read(path));
        }
        catch (SourceFault fault)
        {
            throw new CommandException(ExitCode.NoInput, $"{path}: {fault.Message}");
        }
    }

    /// <summary>In a passwd-file a colon comes before anything that could part columns.</summary>
    private static string Guess(string text)
    {
        var first = text.Split('\n').Select(line => line.Trim())
            .FirstOrDefault(line => line.Length > 0 && !line.StartsWith('#')) ?? "";
        var mark = first.AsSpan().IndexOfAny(":,;\t");
        return mark >= 0 && first[mark] == ':' ? Passwd : Csv;
    }

    /// <summary>Passwords in clear text become keys here: none crosses the network.</summary>
    private static List<ImportedUserRow> WithKeys(
        List<ImportedUserRow> users, int iterations, CancellationToken cancellationToken, out List<ImportNote> faults)
    {
        var clear = new List<(int Index, string Password)>();
        faults = [];
        for (var index = 0; index < users.Count; index++)
        {
            var row = users[index];
            if (row.Password is null)
            {
                continue;
            }

            var read = ForeignPassword.Parse(row.Password, out var fault);
            if (read is null)
            {
                faults.Add(new ImportNote(row.Line, $"the password of {row.Address}: {fault}"));
            }
            else if (read is ForeignPassword.Clear given)
            {
                clear.Add((index, given.Password));
            }
        }

        var keys = PasswordHasher.HashAll(
            [.. clear.Select(one => ("", one.Password))], iterations, null, cancellationToken);
        var made = new List<ImportedUserRow>(users);
        for (var at = 0; at < clear.Count; at++)
        {
            made[clear[at].Index] = made[clear[at].Index] with { Password = ScramKeysText.Write(keys[at].Keys!) };
        }

        return made;
    }

    /// <exception cref="CommandException">There is a fault: they are named by line.</exception>
    private static void Refuse(string path, IReadOnlyCollection<ImportNote> faults)
    {
        if (faults.Count == 0)
        {
            return;
        }

        var lines = faults.Take(ShownMax).Select(fault => $"{path}, line {fault.Line}: {fault.Reason}");
        var rest = faults.Count > ShownMax ? $"{Environment.NewLine}and {Number(faults.Count - ShownMax)} more" : "";
        throw new CommandException(
            ExitCode.NoInput,
            $"{string.Join(Environment.NewLine, lines)}{rest}{Environment.NewLine}Nothing was imported.");
    }

    private void Show(ImportView result, UserList list, bool isDryRun)
    {
        foreach (var warning in result.Warnings.Take(ShownMax))
        {
            _terminal.Error.WriteLine($"Warning, line {warning.Line}: {warning.Reason}");
        }

        if (list.Unused.Count > 0)
        {
            _terminal.Line($"Columns that nothing was taken from: {string.Join(", ", list.Unused)}");
        }

        if (result.Faults.Count > 0)
        {
            return;
        }

        var without = list.Users.Count(user => user.Password is null);
        if (without > 0)
        {
            _terminal.Line($"{Number(without)} users have no password in the file: set one with \"user passwd\".");
        }

        _terminal.Line(
            $"{Number(result.Users)} users, {Number(result.Aliases)} aliases and {Number(result.Domains)} new domains "
            + (isDryRun ? "would be imported; nothing was written." : "were imported.")
            + (result.Kept > 0 ? $" {Number(result.Kept)} were there already." : ""));
    }

    private static string Number(int number) => number.ToString("N0", CultureInfo.InvariantCulture);
}
