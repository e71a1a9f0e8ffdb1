using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using MailCluster.Integration.Support;
using MailKit;
using MailKit.Net.Imap;
using MailKit.Net.Smtp;
using MailKit.Security;
using MimeKit;
using static System.FormattableString;

namespace MailCluster.Integration.Migration;

/// <summary>The addresses behind a provider's host names.</summary>
internal sealed record PublicNames(IPEndPoint Imaps, IPEndPoint Pop3, IPEndPoint Submissions, IPEndPoint Mx);

/// <summary>
/// Real clients that keep working until they are stopped. Like any client, they try again after a lost connection or a
/// temporary failure. A refused password ends the test.
/// </summary>
internal sealed class WorkingClients : IDisposable
{
    /// <summary>This user synchronizes with mbsync.</summary>
    public const int Ann = 1;

    /// <summary>This user keeps one session of MailKit open.</summary>
    public const int Bob = 2;

    /// <summary>This user fetches with mpop, and leaves the mail on the server.</summary>
    public const int Cat = 3;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentQueue<string> _failures = [];
    private readonly ConcurrentDictionary<string, int> _rounds = [];
    private readonly Dictionary<string, Task> _loops = [];
    private readonly Workplace _workplace;
    private readonly Mbsync _mbsync;
    private PublicNames _names;
    private ImapClient? _session;

    public WorkingClients(Workplace workplace, PublicNames names, string certificate)
    {
        _workplace = workplace;
        _names = names;
        _mbsync = new(workplace.File("mbsync"), names.Imaps, certificate, Ann);
    }

    /// <summary>The subjects of the messages for all three users that a server has accepted.</summary>
    public ConcurrentQueue<string> Sent { get; } = [];

    /// <summary>The subjects of messages that got no answer, so that a server may have them or not.</summary>
    public ConcurrentQueue<string> Unanswered { get; } = [];

    /// <summary>The messages that Ann has added to her folder Work, and flagged later.</summary>
    public List<string> AddedByAnn { get; } = [];

    /// <summary>The messages that Bob has appended to his inbox, each with whether he has flagged it.</summary>
    public Dictionary<string, bool> AppendedByBob { get; } = [];

    /// <summary>Each UIDVALIDITY and UID under which Bob has seen a message.</summary>
    public HashSet<(string Subject, uint Validity, uint Uid)> SeenByBob { get; } = [];

    /// <summary>Each name that one of mbsync's files has had, without its flags.</summary>
    public HashSet<string> FilesOfAnn { get; } = [];

    /// <summary>No message is sent while somebody holds this lock.</summary>
    public Lock Sending { get; } = new();

    public string Failures => string.Join('\n', _failures.TakeLast(30));

    public string[] SubjectsOfAnn(string folder) => _mbsync.Subjects(folder);

    public string[] CurrentFilesOfAnn() =>
    [
        .. Directory.EnumerateFiles(_workplace.File("mbsync/mail"), "*,U=*", SearchOption.AllDirectories)
            .Select(path => Path.GetFileName(path).Split(':')[0]),
    ];

    public string[] FetchedByCat() =>
    [
        .. File.ReadLines(_workplace.File("fetched"))
            .Where(line => line.StartsWith("Subject: ", StringComparison.Ordinal))
            .Select(line => line["Subject: ".Length..]).Order(StringComparer.Ordinal),
    ];

    /// <summary>Lets each client read its mail once, which must succeed.</summary>
    public void ReadAll()
    {
        Synchronize();
        ReadInbox();
        Fetch();
    }

    /// <summary>Stands for the change in DNS. The clients keep all that they have stored.</summary>
    public void Resolve(PublicNames names, string certificate)
    {
        _names = names;
        _mbsync.Serve(names.Imaps, certificate, Ann);
        Disconnect();
    }

    public void Start()
    {
        Repeat("mbsync", WorkAsAnn);
        Repeat("MailKit", WorkAsBob);
        Repeat("mpop", _ => Fetch());
        Repeat("submission", round => Send(_names.Submissions, (round % Cat) + 1, Invariant($"submitted {round}")));
        Repeat("MX", round => Send(_names.Mx, user: null, Invariant($"inbound {round}")));
    }

    /// <summary>Waits until each client has begun and completed a round of its work.</summary>
    public void WaitForWork()
    {
        Dictionary<string, int> before = new(_rounds);
        Until.True(
            () => _loops.Values.Any(loop => loop.IsCompleted)
                || before.All(client => _rounds[client.Key] >= client.Value + 2),
            "all clients have worked", state: () => Failures);
        Task.WaitAll(_loops.Values.Where(loop => loop.IsCompleted));
    }

    public void Stop()
    {
        _stop.Cancel();
        Task.WaitAll(_loops.Values);
    }

    public void Dispose()
    {
        _stop.Cancel();
        Task.WaitAny(Task.WhenAll(_loops.Values));
        Disconnect();
        _stop.Dispose();
    }

    private static void Require(ToolResult result)
    {
        if (result.ExitCode != 0)
        {
            throw new IOException(result.Output);
        }
    }

    private static void AcceptAnyCertificate(MailService client)
    {
        client.CheckCertificateRevocation = false;
        client.ServerCertificateValidationCallback = (_, certificate, _, _) => certificate is not null;
    }

    private static MimeMessage MessageOf(string sender, string subject) => new(
        [MailboxAddress.Parse(sender)], ((int[])[Ann, Bob, Cat]).Select(user => MailboxAddress.Parse(Node.User(user))),
        subject, new TextPart { Text = "text" });

    private static bool IsTemporary(Exception failure) =>
        failure is IOException or SocketException or ProtocolException or CommandException or SslHandshakeException
            or AuthenticationException or ServiceNotConnectedException or FolderNotOpenException
        && !((string[])["AUTHENTICATIONFAILED", "[AUTH]", "535: "])
            .Any(refusal => failure.Message.Contains(refusal, StringComparison.Ordinal))
        && failure is not SmtpCommandException { StatusCode: >= SmtpStatusCode.CommandUnrecognized };

    private void Repeat(string client, Action<int> work)
    {
        _rounds[client] = 0;
        _loops[client] = Task.Factory.StartNew(
            () =>
            {
                for (int round = 1; !_stop.Token.WaitHandle.WaitOne(Pause); round++)
                {
                    try
                    {
                        work(round);
                        _rounds[client]++;
                    }
                    catch (Exception failure) when (IsTemporary(failure))
                    {
                        _failures.Enqueue($"{client}: {failure.Message.Trim()}");
                    }
                }
            },
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    private void WorkAsAnn(int round)
    {
        // A message is flagged only after it was uploaded, so that the flag is a change of its own.
        Synchronize();
        if (AddedByAnn.Count > 0)
        {
            _mbsync.Flag("Work", AddedByAnn[^1], "F");
        }

        AddedByAnn.Add(Invariant($"draft {round}"));
        _mbsync.Add("Work", AddedByAnn[^1]);
    }

    private void Synchronize()
    {
        ToolResult result = _mbsync.Try();
        FilesOfAnn.UnionWith(CurrentFilesOfAnn());
        Require(result);
    }

    private void WorkAsBob(int round)
    {
        IMailFolder inbox = ReadInbox();
        string subject = Invariant($"appended {round}");
        using MimeMessage message = MessageOf(Node.User(Bob), subject);
        UniqueId uid = MayStayUnanswered(subject, () => inbox.Append(new AppendRequest(message)))!.Value;
        AppendedByBob[subject] = false;
        SeenByBob.Add((subject, uid.Validity, uid.Id));
        inbox.AddFlags(uid, MessageFlags.Flagged, silent: true);
        AppendedByBob[subject] = true;
    }

    private IMailFolder ReadInbox()
    {
        if (_session is not { IsConnected: true, Inbox.IsOpen: true })
        {
            Disconnect();
            _session = LogInAsBob();
            _session.Inbox!.Open(FolderAccess.ReadWrite);
        }

        IMailFolder inbox = _session.Inbox!;
        _session.NoOp();
        SeenByBob.UnionWith(inbox.Fetch(0, -1, MessageSummaryItems.UniqueId | MessageSummaryItems.Envelope)
            .Where(message => message.Envelope is not null)
            .Select(message => (message.Envelope!.Subject!, inbox.UidValidity, message.UniqueId.Id)));
        return inbox;
    }

    private ImapClient LogInAsBob()
    {
        MemoryStream transcript = new();
        ImapClient client = new(new ProtocolLogger(transcript));
        AcceptAnyCertificate(client);
        try
        {
            client.Connect(_names.Imaps.Address.ToString(), _names.Imaps.Port, SecureSocketOptions.SslOnConnect);
            client.Authenticate(Node.User(Bob), Node.Password(Bob));
            return client;
        }
        catch (Exception failure)
        {
            // MailKit's exception lacks the response code, which tells a wrong password from a temporary failure.
            client.Dispose();
            throw new IOException(Encoding.UTF8.GetString(transcript.ToArray()), failure);
        }
    }

    private void Disconnect()
    {
        _session?.Dispose();
        _session = null;
    }

    private void Fetch()
    {
        string configuration = _workplace.Write("mpoprc", $"""
            account default
            host {_names.Pop3.Address}
            port {_names.Pop3.Port}
            user {Node.User(Cat)}
            password {Node.Password(Cat)}
            tls on
            tls_certcheck off
            keep on
            delivery mbox {_workplace.File("fetched")}
            uidls_file {_workplace.File("uidls")}
            """ + "\n");
        Tool.Run("chmod", "600", configuration);
        Require(Tool.Try("mpop", null, "-q", "-C", configuration));
    }

    private void Send(IPEndPoint server, int? user, string subject)
    {
        lock (Sending)
        {
            using SmtpClient client = new() { LocalDomain = "client.far.test" };
            AcceptAnyCertificate(client);
            client.Connect(
                server.Address.ToString(), server.Port,
                user is null ? SecureSocketOptions.None : SecureSocketOptions.SslOnConnect);
            if (user is not null)
            {
                client.Authenticate(Node.User(user.Value), Node.Password(user.Value));
            }

            using MimeMessage message = MessageOf(user is null ? "x@far.test" : Node.User(user.Value), subject);
            MayStayUnanswered(subject, () => client.Send(message));
            Sent.Enqueue(subject);
        }
    }

    private T MayStayUnanswered<T>(string subject, Func<T> store)
    {
        try
        {
            return store();
        }
        catch (Exception failure) when (failure is not CommandException)
        {
            Unanswered.Enqueue(subject);
            throw;
        }
    }
}
