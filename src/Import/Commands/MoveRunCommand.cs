using System.CommandLine;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Exports;
using MailCluster.Admin.Moves;
using MailCluster.Import.Imap;
using MailCluster.Import.Moves;
using MailCluster.Import.Passes;
using MailCluster.Import.Users;
using static System.FormattableString;

namespace MailCluster.Import.Commands;

/// <summary>The command "move run", which imports the mail of many users and compares the result.</summary>
internal sealed class MoveRunCommand(Terminal terminal, AdminTarget target)
{
    private const string PasswordVariable = "MAILCLUSTER_IMPORT_PASSWORD";
    private const int ParallelMax = 32;

    /// <summary>A node runs eight exports at a time. Two are left for others.</summary>
    private const int ClusterParallelMax = 6;

    private readonly Option<string?> _maildir = new("--maildir")
    {
        Description = "The path of the Maildirs, with %u for the address, %n for its name and %d for its domain",
    };

    private readonly Option<string> _uidlFormat = new("--uidl-format")
    {
        Description = "The value of pop3_uidl_format on the old Dovecot server, for --maildir",
        DefaultValueFactory = _ => UniqueIdFormat.Default,
    };

    private readonly Option<string?> _imap = new("--imap") { Description = "HOST or HOST:PORT of the old IMAP server" };

    private readonly Option<string> _login = new("--login")
    {
        Description = "The login name for --imap, with %u, %n and %d", DefaultValueFactory = _ => "%u",
    };

    private readonly Option<string?> _list = new("--list")
    {
        Description = "A CSV file with the columns user, mailbox and password, for users with logins of their own",
    };

    private readonly Option<string?> _passwordFile = new("--password-file")
    {
        Description = $"A file whose first line is the password for --imap. Default: {PasswordVariable}",
    };

    private readonly Option<string?> _pop3From = new("--pop3-from")
    {
        Description = "HOST or HOST:PORT of the old POP3 server, to keep the POP3 unique-ids with --imap",
    };

    private readonly Option<string?> _sieveFrom = new("--sieve-from")
    {
        Description = "HOST or HOST:PORT of the old ManageSieve server, to import scripts with --imap and --finish",
    };

    private readonly Option<bool> _insecure = new("--insecure")
    {
        Description = "Skips certificate verification for --imap, so a man in the middle could read passwords and mail",
    };

    private readonly Option<string?> _cluster = new("--cluster") { Description = "The URL of the old MailCluster" };

    private readonly Option<string?> _token = new("--cluster-token-file")
    {
        Description = "The file with the old cluster's admin token",
    };

    private readonly Option<string?> _export = new("--export")
    {
        Description = "The directory with the tenant's export from the old cluster. Each pass updates it",
    };

    private readonly Option<int> _parallel = new("--parallel")
    {
        Description = "The number of mailboxes that move at the same time", DefaultValueFactory = _ => 4,
    };

    private readonly Option<bool> _mirror = new("--mirror")
    {
        Description = "Also deletes what was deleted at the source. With --cluster, the last pass always does",
    };

    private readonly Option<bool> _yes = new("--yes") { Description = "Lets --mirror delete large parts of mailboxes" };

    private readonly Option<bool> _dryRun = new("--dry-run")
    {
        Description = "Counts the changes of a pass, without making any in the mailboxes",
    };

    private readonly Option<bool> _finish = new("--finish")
    {
        Description = "Runs the last pass, and finishes the move of each mailbox that is complete",
    };

    private readonly Option<bool> _late = new("--late")
    {
        Description = "Includes finished users, to fetch mail that has reached the old server late. Deletes nothing",
    };

    private readonly Option<bool> _sameSource = ImportOptions.SameSourceOption();

    public static Command Make(Terminal terminal, AdminTarget target) => new MoveRunCommand(terminal, target).Create();

    private Command Create()
    {
        var command = new Command("run", "Imports the mail of many users, and compares each folder with its source")
        {
            _maildir, _uidlFormat, _imap, _login, _list, _passwordFile, _pop3From, _sieveFrom, _insecure, _cluster,
            _token, _export, _parallel, _mirror, _yes, _dryRun, _finish, _late, _sameSource,
        };
        var access = new ImapAccessOptions(terminal, command);
        var (selection, json) = (new MoveSelection(command), JsonOption.ForArray(terminal));
        command.Add(json);
        command.SetExamples(
            "move run --tenant 'Example Ltd' --maildir /var/vmail/%d/%n/Maildir",
            "move run example.test --imap old.example.test --login '%u*admin' --password-file master --mirror",
            "move run example.test --imap outlook.office365.com --oauth-file microsoft.json");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            Check(arguments, access);
            using var other = ConnectToCluster(arguments);
            var source = arguments.GetValue(_imap) is null
                ? FilesOf(client, other, arguments) : ImapOf(client, access, arguments);
            await source.PrepareAsync(arguments.GetValue(_finish), arguments.GetValue(_dryRun), cancellationToken);
            MovedMailbox[] mailboxes =
            [
                .. (await selection.FindAsync(client, arguments, cancellationToken))
                    .Where(user => user.Move != MoveNames.Finished || arguments.GetValue(_late))
                    .Select(static user => new MovedMailbox(user.Address) { State = user.Move ?? MoveNames.None }),
            ];
            await RunAsync(client, source, mailboxes, arguments, arguments.GetValue(json), cancellationToken);
        });
    }

    private static T Read<T>(string path, Func<string, T> parse)
    {
        try
        {
            return parse(TextFile.Read(path));
        }
        catch (SourceFault fault)
        {
            throw new CommandException(ExitCode.NoInput, $"{path}: {fault.Message}");
        }
    }

    private async Task RunAsync(
        AdminClient client, IMoveSource source, MovedMailbox[] mailboxes, ParseResult arguments, bool isJson,
        CancellationToken cancellationToken)
    {
        var plan = new MovePlan(
            arguments.GetValue(_finish), arguments.GetValue(_mirror), arguments.GetValue(_yes),
            arguments.GetValue(_dryRun));
        var screen = new MoveScreen(terminal, mailboxes, isJson, TimeProvider.System);
        var options = new ParallelOptions
        {
            MaxDegreeOfParallelism = arguments.GetValue(_parallel), CancellationToken = cancellationToken,
        };
        var shared = SourceClaims.FindShared(mailboxes.Select(each => (each.Mailbox, source.PlaceOf(each.Mailbox))));
        await Parallel.ForEachAsync(mailboxes, options, async (mailbox, cancel) =>
        {
            mailbox.Problem = shared.GetValueOrDefault(mailbox.Mailbox);
            if (mailbox.Problem is null)
            {
                await new MailboxMove(
                    client, source, plan, mailbox, () => screen.Progress(mailbox), TimeProvider.System)
                    .RunAsync(cancel);
            }

            screen.Done(mailbox);
        });
        screen.Report();
        var uncarried = plan.Finishes ? await source.CompleteAsync() : [];
        if (Array.FindAll(mailboxes, static each => each.Problem is not null) is [_, ..] failed)
        {
            throw new CommandException(
                ExitCode.Refused,
                Invariant($"{failed.Length} of {mailboxes.Length} mailboxes are incomplete, such as ")
                + $"{string.Join(", ", failed.Take(10).Select(static each => each.Mailbox))}. "
                + "Correct the cause and repeat the command; it resumes where it stopped.");
        }

        if (uncarried.Count > 0)
        {
            throw new CommandException(
                ExitCode.Refused,
                "Some changes of the old cluster were not carried; see the warnings. Correct the cause and repeat.");
        }
    }

    private void Check(ParseResult arguments, ImapAccessOptions access)
    {
        access.RequirePassword(arguments, _pop3From, _sieveFrom);
        Option<string?>[] imapOptions = [_list, _passwordFile, _pop3From, _sieveFrom];
        var parallelMax = arguments.GetValue(_cluster) is null ? ParallelMax : ClusterParallelMax;
        var problem = new[] { _maildir, _imap, _cluster }.Count(option => arguments.GetValue(option) is not null) != 1
                ? "Give one of: --maildir, --imap, --cluster."
            : arguments.GetValue(_imap) is null && (access.UsesOAuth(arguments)
                || Array.Exists(imapOptions, option => arguments.GetValue(option) is not null))
                ? "--list, --password-file, --pop3-from, --sieve-from and OAuth are used only with --imap."
            : arguments.GetValue(_parallel) is var parallel && (parallel < 1 || parallel > parallelMax)
                ? Invariant($"--parallel: use 1 to {parallelMax}.")
            : !AddressPattern.IsValid(arguments.GetValue(_maildir) ?? arguments.GetRequiredValue(_login))
                ? "--maildir and --login need %u or %n. They may also contain %d and %%, but no other variable."
            : new[] { _cluster, _token, _export }.Count(option => arguments.GetValue(option) is not null) is 1 or 2
                ? "--cluster, --cluster-token-file and --export are used together."
            : arguments.GetValue(_dryRun) && arguments.GetValue(_finish) ? "Give either --dry-run or --finish."
            : null;
        if (problem is not null)
        {
            throw new CommandException(ExitCode.Usage, problem);
        }
    }

    private AdminClient? ConnectToCluster(ParseResult arguments) => arguments.GetValue(_cluster) is not { } url ? null
        : Uri.TryCreate(url, UriKind.Absolute, out var address) && address.Scheme is "http" or "https"
            ? new(address, Read(arguments.GetValue(_token)!, static text => text.Trim()) is var token
                && token.Length > 0 && !token.AsSpan().ContainsAnyExceptInRange(' ', '~') ? token
                : throw new CommandException(ExitCode.NotAllowed, "--cluster-token-file does not hold an admin token."))
            : throw new CommandException(ExitCode.Usage, $"--cluster: {url} is not an http or https address.");

    private IMoveSource FilesOf(AdminClient client, AdminClient? other, ParseResult arguments)
    {
        if (other is not null)
        {
            var export = Path.GetFullPath(arguments.GetValue(_export)!);
            var log = new Terminal(TextReader.Null, TextWriter.Null, TextWriter.Synchronized(terminal.Error), false);
            return File.Exists(Path.Combine(export, ExportNames.Summary))
                ? new ClusterMoveSource(client, other, export, log, TimeProvider.System)
                : throw new CommandException(ExitCode.NoInput, $"{export} is not a whole export.");
        }

        return new MaildirMoveSource(
            client, arguments.GetValue(_maildir)!,
            UniqueIdFormat.Parse(arguments.GetRequiredValue(_uidlFormat), out var fault)
                ?? throw new CommandException(ExitCode.Usage, $"--uidl-format: {fault}."))
        {
            AllowsSameSource = arguments.GetValue(_sameSource),
        };
    }

    private ImapMoveSource ImapOf(AdminClient client, ImapAccessOptions access, ParseResult arguments)
    {
        var server = ServerOf(_imap, 993)!;
        var listed = (arguments.GetValue(_list) is { } list ? Read(list, ImapAccountList.Read) : [])
            .ToLookup(static user => user.Mailbox, StringComparer.OrdinalIgnoreCase);

        // This connects to nothing. It reports a wrong option or OAuth file once, and not for each mailbox.
        access.Open(arguments, server, "", "").Dispose();
        var shared = access.UsesOAuth(arguments) ? "" : arguments.GetValue(_passwordFile) is { } file
            ? Read(file, static text => text.Split('\n')[0].TrimEnd('\r')) : EnvironmentText.Password(PasswordVariable);
        return new(client, server, LoginOf, (user, password) => access.Open(arguments, server, user, password))
        {
            AllowsSameSource = arguments.GetValue(_sameSource),
            Pop3 = ServerOf(_pop3From, Pop3UniqueIds.Port),
            Sieve = ServerOf(_sieveFrom, ManageSieveSource.Port),
            MailboxesByLogin = ImapAccountList.MailboxesOf(listed.SelectMany(static same => same)),
        };

        ImapServer? ServerOf(Option<string?> option, int port) => arguments.GetValue(option) is not { } text ? null
            : ImapServer.Parse(text, !arguments.GetValue(_insecure), port)
                ?? throw new CommandException(ExitCode.Usage, $"{option.Name}: {text} is neither HOST nor HOST:PORT.");

        (string, string) LoginOf(string address) => (
            listed[address].FirstOrDefault()?.User ?? AddressPattern.Fill(arguments.GetRequiredValue(_login), address),
            listed[address].FirstOrDefault()?.Password ?? shared ?? throw new SourceFault(
                $"No password was given: use --list or --password-file, or set {PasswordVariable}."));
    }
}
