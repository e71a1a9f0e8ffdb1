using System.CommandLine;
using System.Globalization;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Accounts.Foreign;
using MailCluster.Admin.Access.PasswordRules;
using MailCluster.Admin.Accounts.Tenants;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Http;
using MailCluster.Admin.Migration.UserImports;
using MailCluster.Admin.Terms.Plans;
using MailCluster.Frontend.Admin;
using MailCluster.Import.Users;

namespace MailCluster.Import.Commands;

/// <summary>The commands "import users" and "import aliases", which import either all rows or none.</summary>
internal sealed class ImportUsersCommand
{
    internal const string Csv = "csv";
    internal const string Passwd = "passwd-file";
    private const int ShownMax = 50;

    private readonly Terminal _terminal;
    private readonly AdminTarget _target = new();
    private readonly AccessFile _access = new();

    private readonly Argument<string> _path = new("file")
    {
        Description = "The list of users: a Dovecot passwd-file, or a CSV file with a header row that names its "
            + "columns, such as address, name, password, aliases, targets, quota and tenant",
    };

    private readonly Option<string?> _format = new("--format")
    {
        Description = "The file format: csv, or Dovecot's passwd-file. Default: detected from the content",
    };

    private readonly Option<string?> _aliases = new("--aliases")
    {
        Description = "Also imports the aliases in this file, in virtual(5), aliases(5) or CSV format",
    };

    private readonly Option<string?> _domain = new("--domain") { Description = "The domain for names that lack one" };

    private readonly Option<string?> _scheme = new("--password-scheme")
    {
        Description = "The scheme of passwords that have no scheme prefix, such as PLAIN or PLAIN-MD5. "
            + "Default: PLAIN in CSV unless the value looks like a hash",
    };

    private readonly Option<string?> _tenant = new("--tenant")
    {
        Description = "The tenant that owns all imported domains. Default: the column \"tenant\", else the first "
            + "domain's tenant, or a tenant named after that domain",
    };

    private readonly Option<bool> _skip = new("--skip-existing")
    {
        Description = "Skips users and aliases that already exist, instead of refusing the file",
    };

    private readonly Option<bool> _startMove = new("--start-move")
    {
        Description = "Adds the users as moving, so that a door never lets them into their empty mailbox here",
    };

    private readonly Option<bool> _update = new("--update-moving")
    {
        Description = "Carries the changed passwords and locks of users who are still moving, unless they were changed "
            + "here. Adds users and aliases only together with --skip-existing",
    };

    private readonly Option<bool> _otherNames = new(SettingColumns.Option)
    {
        Description = "Also reads other programs' names for the columns recovery and plan, such as \"Recovery Email\". "
            + "A recovery address can reset its user's password, so check the column first",
    };

    private readonly Option<bool> _loginNames = new(LoginNameColumns.Option)
    {
        Description = "Keeps names without a domain, such as web12p3, as login names: those of a passwd-file, or of "
            + "the column \"login name\", \"login\" or \"username\". Only the host can use it",
    };

    private readonly Option<bool> _dryRun = new("--dry-run") { Description = "Checks the files but writes nothing" };

    private readonly Option<bool> _json = new("--json") { Description = "Prints the result as one JSON object" };

    private ImportUsersCommand(Terminal terminal) => _terminal = terminal;

    public static Command Make(Terminal terminal)
    {
        var made = new ImportUsersCommand(terminal);
        made._format.AcceptOnlyFromAmong(Csv, Passwd);
        var command = new Command(
            "users", "Imports users with their existing passwords, and aliases; imports nothing if any line is invalid")
        {
            made._path, made._format, made._aliases, made._domain, made._scheme, made._tenant, made._skip,
            made._startMove, made._update, made._otherNames, made._loginNames, made._dryRun, made._json,
        };
        made._access.AddTo(command);
        made._target.AddTo(command);
        command.SetExamples(
            "import users customers.csv --tenant 'Example Ltd' --dry-run",
            "import users staff.csv --access invitation --access-file links.csv",
            "import users /etc/dovecot/users --domain example.test --update-moving",
            "import users /etc/dovecot/users --domain example.test --aliases /etc/postfix/virtual");
        command.SetAction(made.RunAsync);
        return command;
    }

    public static Command MakeAliases(Terminal terminal)
    {
        var made = new ImportUsersCommand(terminal);
        made._path.Description = "The aliases, in virtual(5) or aliases(5) format, or as CSV with the columns address "
            + "and targets";
        var command = new Command("aliases", "Imports aliases without users; imports nothing if any line is invalid")
        {
            made._path, made._domain, made._tenant, made._skip, made._dryRun, made._json,
        };
        made._target.AddTo(command);
        command.SetExamples("import aliases /etc/postfix/virtual", "import aliases /etc/aliases --domain example.test");
        command.SetAction(made.RunAliasesAsync);
        return command;
    }

    private Task RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        var files = new SourceFiles(arguments.GetRequiredValue(_path), arguments.GetValue(_aliases));
        var list = new UserList(arguments.GetValue(_domain)?.TrimStart('@'))
        {
            PasswordScheme = arguments.GetValue(_scheme)?.Trim('{', '}').ToUpperInvariant(),
            ReadsOtherNames = arguments.GetValue(_otherNames),
            LoginNames = arguments.GetValue(_loginNames) ? [] : null,
        };
        ReadInto(list, files, arguments.GetValue(_format));
        return SendAsync(arguments, files, list, cancellationToken);
    }

    private Task RunAliasesAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        var files = new SourceFiles(arguments.GetRequiredValue(_path), null);
        var list = new UserList(arguments.GetValue(_domain)?.TrimStart('@'));
        AliasFile.ReadWithoutUsers(Read(files.Users), list);
        return SendAsync(arguments, files, list, cancellationToken);
    }

    private async Task SendAsync(
        ParseResult arguments, SourceFiles files, UserList list, CancellationToken cancellationToken)
    {
        var clear = ClearPasswords(list);
        Refuse(files, list.Faults);

        using var client = _target.Connect(arguments);
        if (clear.Count > 0 && ImportedPasswords.Check(
            await PasswordRuleCommand.ReadAsync(client, cancellationToken), list.Users, list.Faults) is { } weak)
        {
            await _terminal.Error.WriteLineAsync($"Warning: {weak}", CancellationToken.None);
        }

        Refuse(files, list.Faults);
        var grantsAccess = _access.IsWanted(arguments);
        if (grantsAccess)
        {
            await _access.CheckAsync(arguments, client, cancellationToken);
        }

        await CheckPlanColumnAsync(client, list, cancellationToken);
        var names = await LoginNameSender.SendAsync(client, list, isDryRun: true, cancellationToken);
        Refuse(files, names?.Faults ?? []);
        var users = WithKeys(list.Users, clear, _target.ScramIterations(arguments), cancellationToken);
        var isDryRun = arguments.GetValue(_dryRun);
        var import = new NewImport(
            users, list.Aliases, arguments.GetValue(_tenant), arguments.GetValue(_skip), isDryRun)
        {
            StartsMove = arguments.GetValue(_startMove),
        };
        var result = await ImportAsync(client, list, import, arguments.GetValue(_update), cancellationToken);
        if (names is not null && result.Faults.Count == 0)
        {
            if (!isDryRun)
            {
                names = await LoginNameSender.SendAsync(client, list, isDryRun: false, cancellationToken);
            }

            result = result with { LoginNames = names!.Added, Warnings = [.. result.Warnings, .. names.Warnings] };
        }

        if (result.CreatedTenant is { } created)
        {
            await NewTenantWarning.WriteAsync(_terminal, client, created, isDryRun, cancellationToken);
        }

        var added = list.Users.ExceptBy(result.KeptUsers ?? [], static user => user.Address).ToList();
        var lines = added.Select(static user => user.Line).ToHashSet();
        var ofFile = list.Warnings.Where(warning => lines.Contains(warning.Line)
            || !warning.Reason.EndsWith(ExportedPassword.NoPassword, StringComparison.Ordinal));
        ImportNote[] warnings = [.. ofFile.Concat(result.Warnings).OrderBy(warning => warning.Line)];
        if (arguments.GetValue(_json))
        {
            var shown = result with
            {
                Faults = [.. result.Faults.Select(files.WithoutOffset)],
                Warnings = [.. warnings.Select(files.WithoutOffset)],
            };
            _terminal.Json(shown, UserImportJson.Default.ImportView);
        }
        else
        {
            Array.ForEach(warnings, warning => _terminal.Error.WriteLine($"Warning: {files.Describe(warning)}"));
            Show(result, list, added, isDryRun, grantsAccess);
        }

        Refuse(files, result.Faults);
        if (grantsAccess && !isDryRun)
        {
            await _access.WriteAsync(arguments, _terminal, client, result.WithoutPassword ?? [], cancellationToken);
        }

        Refuse(files, names?.Faults ?? [], "The users were imported. Add their login names with --skip-existing.");
    }

    private static async Task CheckPlanColumnAsync(AdminClient client, UserList list, CancellationToken cancel)
    {
        if (list.Users.TrueForAll(static user => user.Plan is null))
        {
            return;
        }

        try
        {
            var plans = await client.ListAsync("plans", PlanJson.Default.PagePlanView, cancel);
            SettingColumns.IgnoreIfNoPlanExists(list, plans.Select(static plan => plan.Name));
        }
        catch (CommandException fault) when (fault is { Code: ExitCode.Refused, MayPass: false })
        {
            // A tenant may not list the plans. The node leaves all of them out, with a warning.
        }
    }

    /// <summary>An update alone adds nothing, because a missing user or alias may have been removed here.</summary>
    private static async Task<ImportView> ImportAsync(
        AdminClient client, UserList list, NewImport import, bool updates, CancellationToken cancel)
    {
        var result = new ImportView(0, 0, 0, 0, [], []) { KeptUsers = [.. import.Users.Select(row => row.Address)] };
        if (!updates || import.KeepsExisting)
        {
            result = await client.PostAsync(
                "imports", import, UserImportJson.Default.NewImport, UserImportJson.Default.ImportView, cancel);
        }

        var kept = (result.KeptUsers ?? []).ToHashSet();
        if (result.Faults.Count > 0 || (kept.Count == 0 && !(updates && result.Kept > 0)))
        {
            return result;
        }

        var logins = await new LoginComparison(client, list, new([], import.Tenant, updates, import.DryRun))
            .RunAsync(import.Users.Where(row => kept.Contains(row.Address)), cancel);
        return result with
        {
            Warnings = [.. result.Warnings, .. logins.Differences], Updates = updates ? logins.Changes : null,
        };
    }

    internal static void ReadInto(UserList list, SourceFiles files, string? format)
    {
        var text = Read(files.Users);
        if (format == Passwd || (format is null && PasswdFile.IsOne(text)))
        {
            PasswdFile.Read(text, list, TimeProvider.System.GetUtcNow());
        }
        else
        {
            CsvUsers.Read(text, list);
        }

        if (files.Aliases is not null)
        {
            list.LineOffset = SourceFiles.AliasOffset;
            AliasFile.Read(Read(files.Aliases), list);
        }
    }

    internal static string Read(string path)
    {
        try
        {
            return TextFile.Read(path);
        }
        catch (SourceFault fault)
        {
            throw new CommandException(ExitCode.NoInput, SourceFiles.Visible($"{path}: {fault.Message}"));
        }
    }

    /// <summary>Checks all passwords, and returns those in clear text with the index of their user.</summary>
    internal static List<(int Index, string Password)> ClearPasswords(UserList list)
    {
        var clear = new List<(int Index, string Password)>();
        foreach (var (index, row) in list.Users.Index().Where(user => user.Item.Password is not null))
        {
            var read = ForeignPassword.Parse(row.Password!, out var fault);
            if (read is null)
            {
                list.Faults.Add(new ImportNote(row.Line, $"the password of {row.Address}: {fault}"));
            }
            else if (read is ForeignPassword.Clear given)
            {
                clear.Add((index, given.Password));
            }
        }

        return clear;
    }

    /// <summary>
    /// Converts clear-text passwords to SCRAM credentials locally, so that they never cross the network.
    /// </summary>
    internal static List<ImportedUserRow> WithKeys(
        List<ImportedUserRow> users, List<(int Index, string Password)> clear, int iterations,
        CancellationToken cancellationToken)
    {
        var keys = PasswordHasher.HashAll(
            [.. clear.Select(one => ("", one.Password))], iterations, null, cancellationToken);
        var made = new List<ImportedUserRow>(users);
        for (var at = 0; at < clear.Count; at++)
        {
            made[clear[at].Index] = made[clear[at].Index] with { Password = ScramKeysText.Write(keys[at].Keys!) };
        }

        return made;
    }

    /// <exception cref="CommandException">There are errors. The message lists them by file and line.</exception>
    internal static void Refuse(
        SourceFiles files, IReadOnlyCollection<ImportNote> faults, string result = "Nothing was imported.")
    {
        if (faults.Count == 0)
        {
            return;
        }

        var lines = faults.OrderBy(fault => fault.Line).Take(ShownMax).Select(files.Describe);
        var rest = faults.Count > ShownMax ? $"{Environment.NewLine}and {Number(faults.Count - ShownMax)} more" : "";
        throw new CommandException(
            ExitCode.NoInput,
            $"{string.Join(Environment.NewLine, lines)}{rest}{Environment.NewLine}{result}");
    }

    private void Show(ImportView result, UserList list, List<ImportedUserRow> added, bool isDryRun, bool grantsAccess)
    {
        if (list.Unused.Count > 0)
        {
            var unused = string.Join(", ", list.Unused.Select(SourceFiles.Visible));
            _terminal.Line($"Ignored columns: {unused}");
        }

        if (result.Faults.Count > 0)
        {
            return;
        }

        var without = added.Count(user => user.Password is null);
        if (without > 0 && !grantsAccess)
        {
            _terminal.Line($"{Number(without)} users have no password in the file: set one with \"user passwd\".");
        }

        if (added.Count(user => user.Suspended) is > 0 and var suspended)
        {
            var are = isDryRun ? "would be" : "are";
            _terminal.Line(
                $"{Number(suspended)} users are disabled in the file and {are} imported as suspended: "
                + "they cannot log in, and mail for them is refused.");
        }

        _terminal.Line(
            $"{Number(result.Users)} users, {Number(result.Aliases)} aliases and {Number(result.Domains)} new domains "
            + (isDryRun ? "would be imported; nothing was written." : "were imported.")
            + (result.Kept > 0 ? $" {Number(result.Kept)} were there already." : ""));
        if (result.LoginNames is { } names)
        {
            _terminal.Line($"{Number(names)} login names {(isDryRun ? "would be" : "were")} added.");
        }

        if (result.Updates is { } updates)
        {
            _terminal.Line($"{Number(updates.Count)} changes of logins {(isDryRun ? "would be" : "were")} carried.");
            foreach (var update in updates)
            {
                _terminal.Line($"  {SourceFiles.Visible(update.Reason)}");
            }
        }
    }

    private static string Number(int number) => number.ToString("N0", CultureInfo.InvariantCulture);
}
