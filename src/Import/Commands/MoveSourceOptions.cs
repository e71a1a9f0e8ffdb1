using System.CommandLine;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.Exports;
using MailCluster.Import.Imap;
using MailCluster.Import.Moves;
using MailCluster.Import.Users;
using MailCluster.Import.Verification;
using static System.FormattableString;

namespace MailCluster.Import.Commands;

/// <summary>The options with which the "move" commands reach the old server.</summary>
internal sealed class MoveSourceOptions
{
    private const string PasswordVariable = "MAILCLUSTER_IMPORT_PASSWORD";
    private const string ClusterUsage = "--cluster, --cluster-token-file and --export are used together.";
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
        Description = "HOST or HOST:PORT of the old ManageSieve server, to include the scripts with --imap",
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
        Description = "The number of mailboxes that are read at the same time", DefaultValueFactory = _ => 4,
    };

    private readonly Option<bool> _sameSource = ImportOptions.SameSourceOption();
    private readonly Terminal _terminal;
    private readonly ImapAccessOptions _access;
    private readonly string _sourceUsage;

    /// <param name="allowsCluster">If false, the old server cannot be read through its admin API.</param>
    public MoveSourceOptions(Terminal terminal, Command command, bool allowsCluster = true)
    {
        Option[] ofCluster = allowsCluster ? [_cluster, _token, _export] : [];
        Array.ForEach<Option>(
            [
                _maildir, _uidlFormat, _imap, _login, _list, _passwordFile, _pop3From, _sieveFrom, _insecure,
                .. ofCluster, _parallel, _sameSource,
            ],
            command.Add);
        _sourceUsage = allowsCluster ? "Give one of: --maildir, --imap, --cluster." : "Give --maildir or --imap.";
        (_terminal, _access) = (terminal, new(terminal, command));
    }

    public ParallelOptions ParallelOf(ParseResult arguments, CancellationToken cancellationToken) =>
        new() { MaxDegreeOfParallelism = arguments.GetValue(_parallel), CancellationToken = cancellationToken };

    /// <exception cref="CommandException">An option is invalid.</exception>
    public OldServer Open(AdminClient client, ParseResult arguments)
    {
        Check(arguments);
        return arguments.GetValue(_imap) is not null ? ImapOf(client, arguments)
            : ConnectToCluster(arguments) is { } other ? ClusterOf(client, other, arguments)
            : MaildirsOf(client, arguments);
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

    private void Check(ParseResult arguments)
    {
        _access.RequirePassword(arguments, _pop3From, _sieveFrom);
        Option<string?>[] imapOptions = [_list, _passwordFile, _pop3From, _sieveFrom];
        var parallelMax = arguments.GetValue(_cluster) is null ? ParallelMax : ClusterParallelMax;
        var problem = new[] { _maildir, _imap, _cluster }.Count(option => arguments.GetValue(option) is not null) != 1
                ? _sourceUsage
            : arguments.GetValue(_imap) is null && (_access.UsesOAuth(arguments)
                || Array.Exists(imapOptions, option => arguments.GetValue(option) is not null))
                ? "--list, --password-file, --pop3-from, --sieve-from and OAuth are used only with --imap."
            : arguments.GetValue(_parallel) is var parallel && (parallel < 1 || parallel > parallelMax)
                ? Invariant($"--parallel: use 1 to {parallelMax}.")
            : !AddressPattern.IsValid(arguments.GetValue(_maildir) ?? arguments.GetRequiredValue(_login))
                ? "--maildir and --login need %u or %n. They may also contain %d and %%, but no other variable."
            : (arguments.GetValue(_cluster) is not null ? arguments.GetValue(_token) is null
                : (arguments.GetValue(_token) ?? arguments.GetValue(_export)) is not null) ? ClusterUsage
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

    private OldServer ClusterOf(AdminClient client, AdminClient other, ParseResult arguments)
    {
        var verified = new VerifiedCluster(client, other, TimeProvider.System);
        return new(arguments.GetValue(_cluster)!, OpenPasses, verified, other);

        ClusterMoveSource OpenPasses()
        {
            var export = Path.GetFullPath(
                arguments.GetValue(_export) ?? throw new CommandException(ExitCode.Usage, ClusterUsage));
            var log = new Terminal(TextReader.Null, TextWriter.Null, TextWriter.Synchronized(_terminal.Error), false);
            return File.Exists(Path.Combine(export, ExportNames.Summary))
                ? new ClusterMoveSource(client, other, export, log, TimeProvider.System)
                : throw new CommandException(ExitCode.NoInput, $"{export} is not a whole export.");
        }
    }

    private OldServer MaildirsOf(AdminClient client, ParseResult arguments)
    {
        var pattern = arguments.GetValue(_maildir)!;
        var format = UniqueIdFormat.Parse(arguments.GetRequiredValue(_uidlFormat), out var fault)
            ?? throw new CommandException(ExitCode.Usage, $"--uidl-format: {fault}.");
        format.IsAssumed = arguments.GetResult(_uidlFormat) is not { Implicit: false };
        var passes = new MaildirMoveSource(client, pattern, format)
        {
            AllowsSameSource = arguments.GetValue(_sameSource),
        };
        var named = format.IsAssumed ? null : arguments.GetRequiredValue(_uidlFormat);
        var verified = new VerifiedMaildirs(client, pattern, passes.NameOf, named);
        return new(Path.GetFullPath(pattern), () => passes, verified);
    }

    private OldServer ImapOf(AdminClient client, ParseResult arguments)
    {
        var server = ServerOf(_imap, 993)!;
        var listed = (arguments.GetValue(_list) is { } list ? Read(list, ImapAccountList.Read) : [])
            .ToLookup(static user => user.Mailbox, StringComparer.OrdinalIgnoreCase);

        // This connects to nothing. It reports a wrong option or OAuth file once, and not for each mailbox.
        _access.Open(arguments, server, "", "").Dispose();
        var shared = _access.UsesOAuth(arguments) ? "" : arguments.GetValue(_passwordFile) is { } file
            ? Read(file, static text => text.Split('\n')[0].TrimEnd('\r')) : EnvironmentText.Password(PasswordVariable);
        var passes = new ImapMoveSource(client, server, LoginOf, Connect)
        {
            AllowsSameSource = arguments.GetValue(_sameSource),
            Pop3 = ServerOf(_pop3From, Pop3Connection.Port),
            Sieve = ServerOf(_sieveFrom, ManageSieveSource.Port),
            MailboxesByLogin = ImapAccountList.MailboxesOf(listed.SelectMany(static same => same)),
        };
        return new(
            $"{arguments.GetValue(_login)} at {server}", () => passes,
            new VerifiedImap(LoginOf, Connect, passes.Sieve, listed.Select(static same => same.Key))
            {
                Pop3 = passes.Pop3, MailboxesByLogin = passes.MailboxesByLogin,
            });

        ImapAccount Connect(string user, string password) => _access.Open(arguments, server, user, password);

        ImapServer? ServerOf(Option<string?> option, int port) => arguments.GetValue(option) is not { } text ? null
            : ImapServer.Parse(text, !arguments.GetValue(_insecure), port)
                ?? throw new CommandException(ExitCode.Usage, $"{option.Name}: {text} is neither HOST nor HOST:PORT.");

        (string, string) LoginOf(string address) => (
            listed[address].FirstOrDefault()?.User ?? AddressPattern.Fill(arguments.GetRequiredValue(_login), address),
            listed[address].FirstOrDefault()?.Password ?? shared ?? throw new SourceFault(
                $"No password was given: use --list or --password-file, or set {PasswordVariable}."));
    }
}

/// <summary>The source of a move. The passes and the verification each have their own way to read it.</summary>
/// <param name="Name">Tells this source from others.</param>
/// <param name="OpenPasses">Throws a <see cref="CommandException"/> if an option of the passes is invalid.</param>
internal sealed record OldServer(
    string Name, Func<IMoveSource> OpenPasses, IVerifiedSource Verified, AdminClient? Cluster = null) : IDisposable
{
    public void Dispose() => Cluster?.Dispose();
}
