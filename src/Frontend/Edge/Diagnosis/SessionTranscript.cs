using System.Net;
using System.Text;
using MailCluster.Actors.Diagnosis;
using MailCluster.Shared.Diagnosis.ProtocolLogging;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Edge.Diagnosis;

/// <summary>
/// Writes the lines of one session to the protocol logs that concern it. It exists only while a log may do so. Before
/// the login, it holds back the last lines, because they belong to a user who is not known yet.
/// </summary>
internal sealed class SessionTranscript
{
    private const int HeldLinesMax = 50;
    private const int HeldCharactersMax = 4096;

    private readonly ClientConnection _connection;
    private readonly ProtocolLogs _logs;
    private readonly TimeProvider _time;
    private readonly LineRedactor _redactor;
    private readonly string _session;
    private readonly Queue<ProtocolLine> _held = [];
    private readonly List<ProtocolLog> _joined = [];
    private int _heldCharacters;

    /// <summary>The name in the last login attempt, so that a user's log shows failed logins too.</summary>
    private string? _claimedUser;

    /// <summary>The connection's bytes when the running transfer began, or null.</summary>
    private long? _transferStart;

    private SessionTranscript(ClientConnection connection, DiagnosisDependencies diagnosis, LineRedactor redactor)
    {
        _connection = connection;
        _logs = diagnosis.Logs;
        _time = diagnosis.Commands.Time;
        _redactor = redactor;
        _session = diagnosis.Sessions.Of(connection.Id);
    }

    /// <summary>Returns the transcript that a session needs now: the one that it has, a new one, or null.</summary>
    public static SessionTranscript? For(
        ClientConnection connection, DiagnosisDependencies diagnosis, SessionTranscript? current)
    {
        foreach (var log in diagnosis.Logs.Running)
        {
            var mayConcernLater = connection.Login is null && log.Client is null;
            if (mayConcernLater || Concerns(log, connection))
            {
                return current ?? Create(connection, diagnosis);
            }
        }

        return null;
    }

    /// <param name="isContinuation">True for a SASL response, and for the rest of a command after a literal.</param>
    public void Client(ReadOnlySpan<byte> line, bool isContinuation)
    {
        if (!isContinuation)
        {
            Add("client", _redactor.Command(line));
        }
        else if (!line.IsEmpty)
        {
            Add("client", TranscriptText.Hidden);
        }
    }

    public void MalformedLine() => Add("client", _redactor.Malformed());

    public void Server(ReadOnlySpan<byte> reply)
    {
        foreach (var line in _redactor.Reply(reply))
        {
            Add("server", line);
        }
    }

    public void Note(string text) => Add("note", TranscriptText.Escape(Encoding.UTF8.GetBytes(text)));

    /// <summary>Notes the name in a login attempt. Attempts under another name do not belong into its log.</summary>
    public void ClaimUser(string name)
    {
        var claimed = DomainName.FoldAddress(name);
        if (_claimedUser is not null && _claimedUser != claimed)
        {
            _held.Clear();
            _heldCharacters = 0;
        }

        _claimedUser = claimed;
    }

    /// <summary>Call it before a message, a literal or a listing is sent or received. They are never shown.</summary>
    public void BeginTransfer() => _transferStart = Transferred();

    /// <summary>The size of data before the login is left out, because that may be a password.</summary>
    public void EndTransfer(bool isIncoming)
    {
        if (_transferStart is { } start)
        {
            var mayBePassword = _connection is { Login: null, Binding: ImapBinding };
            var text = mayBePassword
                ? TranscriptText.Hidden
                : FormattableString.Invariant($"<{Transferred() - start} bytes of data>");
            Add(isIncoming ? "client" : "server", text);
        }

        _transferStart = null;
    }

    private static SessionTranscript? Create(ClientConnection connection, DiagnosisDependencies diagnosis)
    {
        LineRedactor? redactor = connection.Binding switch
        {
            SmtpBinding => new SmtpRedactor(),
            Pop3Binding => new Pop3Redactor(),
            ImapBinding => new ImapRedactor(),
            _ => null,
        };
        return redactor is null ? null : new(connection, diagnosis, redactor);
    }

    /// <summary>A user's log includes the sessions that the user opens in other mailboxes, and the reverse.</summary>
    private static bool Concerns(ProtocolLog log, ClientConnection connection)
    {
        if (log.Client is { } client)
        {
            return IsSame(client, connection.Remote.Address) || IsSame(client, connection.LoginAddress);
        }

        return connection.Login?.User is { } user
            && (user.Account.Value == log.Order.Account || user.Delegation?.Account.Value == log.Order.Account);
    }

    private static bool IsSame(IPAddress wanted, IPAddress seen) =>
        wanted.Equals(seen.IsIPv4MappedToIPv6 ? seen.MapToIPv4() : seen);

    private long Transferred() => _connection.OctetsIn + _connection.OctetsOut + _connection.Output.UnflushedBytes;

    private bool IsClaimed(ProtocolLog log) => _claimedUser is not null && _connection.Login is null
        && log.Client is null && _claimedUser == DomainName.FoldAddress(log.Order.Subject);

    private void Add(string kind, string text)
    {
        var line = new ProtocolLine(_time.GetUtcNow(), _session, kind, text);
        foreach (var log in _logs.Running)
        {
            if (Concerns(log, _connection) || IsClaimed(log))
            {
                Join(log, line.Time);
                log.Add(line);
            }
        }

        Hold(line);
    }

    /// <summary>Begins the session's part of a log with its description and the lines that were held back.</summary>
    private void Join(ProtocolLog log, DateTimeOffset now)
    {
        if (_joined.Contains(log))
        {
            return;
        }

        _joined.RemoveAll(other => !_logs.Running.Contains(other));
        _joined.Add(log);
        var edge = _connection.Binding.Edge;
        var text = $"{edge.Protocol} connection on {edge.Name} from {EdgeText.Of(_connection.LoginAddress)}";
        log.Add(new(_held.TryPeek(out var first) ? first.Time : now, _session, "note", text));
        foreach (var line in _held)
        {
            log.Add(line);
        }
    }

    private void Hold(ProtocolLine line)
    {
        _held.Enqueue(line);
        _heldCharacters += line.Text.Length;
        var linesMax = _connection.Login is null ? HeldLinesMax : 0;
        while (_held.Count > linesMax || _heldCharacters > HeldCharactersMax)
        {
            _heldCharacters -= _held.Dequeue().Text.Length;
        }
    }
}
