using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Admin.Migration.OldMail;
using MailCluster.Import.Imap;
using MailCluster.Remote.Routing;

namespace MailCluster.Import.OldMail;

/// <summary>Limits where one test or turn connects, how long it waits, and how much it receives.</summary>
/// <param name="attempt">Null if the password has worked before.</param>
internal sealed class OldServerGuard(
    ImapServer server, OldMailOptions options, GuardedHttp addresses, SslClientAuthenticationOptions tls,
    LoginAttempt? attempt, TimeProvider time) : IImapGuard, IDisposable
{
    private const int TextBytesMin = 1024 * 1024;
    private const int TextBytesPerFolder = 1024;

    /// <summary>Allows for the parents of folders, and for subscriptions to folders that no longer exist.</summary>
    private const int SpareFolders = 2000;

    private static readonly TimeSpan ConnectTimeMax = TimeSpan.FromSeconds(15);

    private AnswerScanner? _scanner;
    private ITimer? _deadline;
    private WaitScope _wait;
    private int _folders;
    private long _nameLengths;
    private volatile Stream? _stream;
    private volatile Exception? _fault;

    public Exception? Fault => _fault;

    public SslClientAuthenticationOptions Tls => tls;

    public bool HasLoggedIn { get; private set; }

    private long TextBytesMax => Math.Max(TextBytesMin, (long)options.FoldersMax * TextBytesPerFolder);

    public void Dispose()
    {
        _deadline?.Dispose();
        _stream?.Dispose();
    }

    public async Task<Stream> ConnectAsync(CancellationToken cancellationToken)
    {
        var counted = HasLoggedIn ? null : attempt;
        if (counted is not null && !await counted.TryBeginAsync(cancellationToken))
        {
            throw Fail(OldMailProblem.TooManyFailures);
        }

        _stream?.Dispose();
        var stream = (NetworkStream)await DialAsync(cancellationToken);
        _stream = stream;
        var address = ((IPEndPoint)stream.Socket.RemoteEndPoint!).Address;
        if (counted is not null && !await counted.TryReachAsync(address, cancellationToken))
        {
            throw Fail(OldMailProblem.TooManyFailures);
        }

        _scanner = new(TextBytesMax);
        _folders = 0;
        _nameLengths = 0;
        NoteCommand();
        return stream;
    }

    public async Task NoteLoginAsync(CancellationToken cancellationToken)
    {
        HasLoggedIn = true;
        if (attempt is not null)
        {
            await attempt.TakeBackAsync(cancellationToken);
        }
    }

    public void BeginRequest()
    {
        _scanner?.BeginRequest();
        _wait = CommandWaits.Begin(WaitKind.Client);
    }

    public void EndRequest()
    {
        _ = _deadline?.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _wait.Dispose();
    }

    /// <summary>The time is for the whole answer, so a server gains nothing by sending it byte by byte.</summary>
    public void NoteCommand()
    {
        _deadline ??= time.CreateTimer(
            _ => Fail(OldMailProblem.Timeout), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _ = _deadline.Change(options.Timeout, Timeout.InfiniteTimeSpan);
    }

    public void Inspect(ReadOnlySpan<byte> received)
    {
        CommandWaits.Current?.Turn?.AddOctets(sent: 0, received.Length);
        if (!_scanner!.Accepts(received))
        {
            throw Fail(OldMailProblem.BadAnswer);
        }
    }

    public void NoteFolder(string name)
    {
        _folders++;
        _nameLengths += name.Length;
        if (_nameLengths > TextBytesMax)
        {
            throw Fail(OldMailProblem.BadAnswer);
        }

        CheckFolders(_folders - SpareFolders);
    }

    public void CheckFolders(int count)
    {
        if (count > options.FoldersMax)
        {
            throw Fail(OldMailProblem.TooLarge);
        }
    }

    private async Task<Stream> DialAsync(CancellationToken cancellationToken)
    {
        var limit = options.Timeout < ConnectTimeMax ? options.Timeout : ConnectTimeMax;
        using var timeout = new CancellationTokenSource(limit, time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            return await addresses.ConnectAsync(server.Host, server.Port, limit, end.Token);
        }
        catch (Exception fault) when (fault is UnauthorizedAccessException or HttpRequestException or SocketException
            || timeout.IsCancellationRequested)
        {
            throw Fail(OldMailProblem.Unreachable);
        }
    }

    private Exception Fail(OldMailProblem problem)
    {
        var fault = _fault ??= new OldMailFault(problem);
        _stream?.Dispose();
        return fault;
    }
}
