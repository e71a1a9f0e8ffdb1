using System.CommandLine;
using MailCluster.Admin.Commands;
using MailCluster.Import.Imap;
using MailCluster.Import.Passes;
using MailCluster.Import.Users;

namespace MailCluster.Import.Commands;

/// <summary>The "import imap" command, which copies accounts from a server without access to its files.</summary>
internal sealed class ImportImapCommand
{
    private const string PasswordVariable = "MAILCLUSTER_IMPORT_PASSWORD";

    private readonly Terminal _terminal;
    private readonly ImportOptions _common;
    private readonly ImapAccessOptions _access;

    private readonly Option<string> _from = new("--from")
    {
        Description = "HOST or HOST:PORT of the old server. Uses implicit TLS, or STARTTLS on port 143", Required = true,
    };

    private readonly Option<string?> _user = new("--user")
    {
        Description = "The login name on the old server. Default: the value of --mailbox",
    };

    private readonly Option<string?> _list = new("--list")
    {
        Description = "A CSV file of accounts, whose first line names the columns: user, mailbox, password",
    };

    private readonly Option<string?> _passwordFile = new("--password-file")
    {
        Description = $"A file whose first line is the password. Default: reads {PasswordVariable}, or prompts",
    };

    private readonly Option<string?> _sieveFrom = new("--sieve-from")
    {
        Description = "HOST or HOST:PORT of the old ManageSieve server (port 4190, STARTTLS), to import Sieve scripts "
            + "too. Default: imports no scripts",
    };

    private readonly Option<string?> _pop3From = new("--pop3-from")
    {
        Description = "HOST or HOST:PORT of the old POP3 server (port 995, or STARTTLS on port 110), to keep the POP3 "
            + "unique-ids. Default: assigns new ids",
    };

    private readonly Option<bool> _insecure = new("--insecure")
    {
        Description = "Skips certificate verification, so a man in the middle could read passwords and mail",
    };

    private readonly Option<bool> _public = new("--public")
    {
        Description = "Imports the public folders that --user sees into the shared mailbox that --mailbox names",
    };

    private Dictionary<string, string> _mailboxes = [];

    private ImportImapCommand(Terminal terminal, Command command)
    {
        _terminal = terminal;
        command.Add(_from);
        command.Add(_user);
        command.Add(_list);
        command.Add(_passwordFile);
        command.Add(_pop3From);
        command.Add(_sieveFrom);
        command.Add(_insecure);
        command.Add(_public);
        _access = new ImapAccessOptions(terminal, command);
        _common = new ImportOptions(command, isOneMailbox: false);
        command.Validators.Add(result =>
        {
            if (result.GetValue(_list) is null == result.GetValue(_common.Mailbox) is null)
            {
                result.AddError("Give either --mailbox or --list.");
            }

            if (result.GetValue(_public) && (result.GetValue(_user) is null
                || (result.GetValue(_list) ?? result.GetValue(_sieveFrom) ?? result.GetValue(_pop3From)) is not null))
            {
                result.AddError("--public needs --user, and does not go with --list, --sieve-from or --pop3-from.");
            }
        });
    }

    public static Command Make(Terminal terminal)
    {
        var command = new Command("imap", "Imports accounts from a running IMAP server, with folders, flags and subscriptions");
        command.SetExamples(
            "import imap --from mail.old.test --user ann --mailbox ann@example.test",
            "import imap --from mail.old.test --list accounts.csv --dry-run",
            "import imap --from mail.old.test --user ann --public --mailbox public@example.test",
            "import imap --from outlook.office365.com --list accounts.csv --oauth-file microsoft.json");
        command.SetAction(new ImportImapCommand(terminal, command).RunAsync);
        return command;
    }

    private async Task RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        var from = arguments.GetRequiredValue(_from);
        var server = ImapServer.Parse(from, !arguments.GetValue(_insecure))
            ?? throw new CommandException(ExitCode.Usage, $"--from: {from} is neither HOST nor HOST:PORT.");
        _access.RequirePassword(arguments, _pop3From, _sieveFrom);

        // A mistyped address is reported before any mail is copied.
        _ = (Pop3ServerOf(arguments), SieveServerOf(arguments));
        using var client = _common.Target.Connect(arguments);
        if (_common.MailboxOf(arguments) is { } mailbox)
        {
            var user = new ImapUser(arguments.GetValue(_user) ?? mailbox, null, mailbox);
            try
            {
                var report = await ImportAsync(
                    client, server, user, PasswordOf(arguments, user.User), arguments, cancellationToken);
                new ImportScreen(_terminal, _common.IsJson(arguments)).Show(report);
                ImportScreen.Refuse(report.SkippedCount);
                return;
            }
            catch (SourceFault fault)
            {
                throw new CommandException(ExitCode.NoInput, fault.Message);
            }
        }

        await ImportAllAsync(client, server, arguments, cancellationToken);
    }

    /// <summary>Imports every account in the list. A failed account does not stop the import of the others.</summary>
    private async Task ImportAllAsync(
        AdminClient client, ImapServer server, ParseResult arguments, CancellationToken cancellationToken)
    {
        var isJson = _common.IsJson(arguments);
        var users = ReadList(arguments.GetValue(_list)!);
        _mailboxes = ImapAccountList.MailboxesOf(users);
        var common = users.Any(static user => user.Password is null) ? PasswordOf(arguments, "other users") : "";
        List<ImportReport> reports = [];
        List<SkippedMessage> failed = [];
        var shared = _common.SharingOf(arguments) == SourceSharing.Allowed ? []
            : SourceClaims.FindShared(users.Select(user => (user.Mailbox, (string?)server.PlaceOf(user.User))));
        foreach (var user in users)
        {
            try
            {
                if (shared.TryGetValue(user.Mailbox, out var problem))
                {
                    throw new SourceFault(problem);
                }

                reports.Add(await ImportAsync(
                    client, server, user, user.Password ?? common, arguments, cancellationToken));
                if (!isJson)
                {
                    new ImportScreen(_terminal, false).Show(reports[^1]);
                }
            }
            catch (Exception fault) when (fault is SourceFault or CommandException { Code: ExitCode.Refused })
            {
                failed.Add(new SkippedMessage(user.Mailbox, fault.Message));
                if (!isJson)
                {
                    _terminal.Line($"{user.Mailbox}: {fault.Message}");
                }
            }
        }

        if (isJson)
        {
            _terminal.Json(new AccountReports(reports, failed), ImportJson.Default.AccountReports);
        }

        if (failed.Count > 0)
        {
            throw new CommandException(
                ExitCode.Refused,
                $"{failed.Count} of {users.Count} accounts could not be imported: {string.Join(", ", failed.Select(static one => one.Name))}.");
        }

        ImportScreen.Refuse(reports.Sum(static report => report.SkippedCount));
    }

    private async Task<ImportReport> ImportAsync(
        AdminClient client, ImapServer server, ImapUser user, string password, ParseResult arguments,
        CancellationToken cancellationToken)
    {
        var report = await ImportCommand.ReportAsync(
            client, user.Mailbox, $"{user.User} at {server}", _common.IsDryRun(arguments), cancellationToken);
        (report.MailboxesByLogin, report.Sharing) = (_mailboxes, _common.SharingOf(arguments));
        using var account = _access.Open(arguments, server, user.User, password);
        account.IsPublic = arguments.GetValue(_public);
        if (account.IsPublic)
        {
            await ImportCommand.RequireSharedAsync(client, report.Mailbox, cancellationToken);
        }

        List<string> leftOut = [];
        var folders = await account.ListAsync(leftOut.Add, cancellationToken);
        report.OtherFolders = [.. leftOut.Distinct()];
        if (Pop3ServerOf(arguments) is { } pop3 && folders is [{ IsInbox: true, Messages: ImapFolderSource inbox }, ..])
        {
            inbox.UniqueIds = new Pop3UniqueIds(pop3, user.User, password);
        }

        await new ImportScreen(_terminal, _common.IsJson(arguments)) { Mirroring = _common.MirroringOf(arguments) }
            .RunAsync(client, report, folders, cancellationToken);
        if (SieveServerOf(arguments) is { } sieve)
        {
            var scripts = await ManageSieveSource.ReadAsync(sieve, user.User, password, cancellationToken);
            await new ScriptPass(client, report, cancellationToken).RunAsync(new(scripts));
        }

        return report;
    }

    private ImapServer? Pop3ServerOf(ParseResult arguments) => arguments.GetValue(_pop3From) is not { } from ? null
        : ImapServer.Parse(from, !arguments.GetValue(_insecure), Pop3Connection.Port)
            ?? throw new CommandException(ExitCode.Usage, $"--pop3-from: {from} is neither HOST nor HOST:PORT.");

    private ImapServer? SieveServerOf(ParseResult arguments) => arguments.GetValue(_sieveFrom) is not { } from ? null
        : ImapServer.Parse(from, !arguments.GetValue(_insecure), ManageSieveSource.Port)
            ?? throw new CommandException(ExitCode.Usage, $"--sieve-from: {from} is neither HOST nor HOST:PORT.");

    private static IReadOnlyList<ImapUser> ReadList(string path)
    {
        try
        {
            return ImapAccountList.Read(TextFile.Read(path));
        }
        catch (SourceFault fault)
        {
            throw new CommandException(ExitCode.NoInput, $"{path}: {fault.Message}");
        }
    }

    /// <summary>Gets the password. It is never a command-line argument, which other local users could see.</summary>
    private string PasswordOf(ParseResult arguments, string whose)
    {
        if (_access.UsesOAuth(arguments))
        {
            return "";
        }

        if (arguments.GetValue(_passwordFile) is { } file)
        {
            try
            {
                return TextFile.Read(file).Split('\n')[0].TrimEnd('\r');
            }
            catch (SourceFault fault)
            {
                throw new CommandException(ExitCode.NoInput, $"{file}: {fault.Message}");
            }
        }

        return EnvironmentText.Password(PasswordVariable) is { } password ? password
            : _terminal.Secret($"Old server's password for {whose}:") is { Length: > 0 } typed ? typed
            : throw new CommandException(
                ExitCode.Usage, $"No password was given: use --password-file, or set {PasswordVariable}.");
    }
}
