using System.Buffers;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Shared;
using MailCluster.Shared.Wire;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>
/// The protocol-specific part of a session. It feeds lines and results to the protocol's state machine and runs the
/// resulting effects. All socket I/O and waiting goes through <see cref="ISessionTurns"/>.
/// </summary>
internal interface IProtocolDriver
{
    /// <summary>The maximum length of the next line in bytes, including CRLF.</summary>
    int LineOctetsMax { get; }

    /// <summary>False if a drain can disconnect this client without losing anything.</summary>
    bool IsBusy { get; }

    /// <summary>True if the current command needs another line, such as a SASL response.</summary>
    bool IsInCommand => false;

    /// <summary>The name of the current or last command. It is safe as a metric label.</summary>
    string CommandName => "unknown";

    long Commands { get; }

    /// <summary>The number of messages received (SMTP) or sent (POP3 and IMAP).</summary>
    long Messages { get; }

    long ProtocolErrors { get; }

    /// <summary>
    /// A read of the store into the connection's output buffer. That buffer must not go back to its pool, and on to
    /// another client, before this completes.
    /// </summary>
    Task WritingOutput => Task.CompletedTask;

    /// <summary>Sends the greeting, or the refusal if the connection was not admitted.</summary>
    void Start(ConnectionSlot slot, DateTimeOffset now);

    void Line(ReadOnlySpan<byte> line, DateTimeOffset now);

    /// <summary>
    /// Handles a line together with the pipelined lines after it, if the protocol can batch them. Returns how many
    /// bytes of <paramref name="following"/> it consumed. If that is 0, the caller passes the line to
    /// <see cref="Line"/>.
    /// </summary>
    int TakeRun(ReadOnlySpan<byte> line, ReadOnlySpan<byte> following) => 0;

    /// <summary>Receives the discarded bytes of a line that will be reported to <see cref="Fault"/>.</summary>
    void Skipped(in ReadOnlySequence<byte> octets)
    {
    }

    void Fault(LineFault fault, DateTimeOffset now);

    /// <summary>Replaces all pending effects with the final reply.</summary>
    void TimedOut(ConnectionEndReason why);

    void Drain();

    /// <summary>Writes the replies at the front of the queue. Returns true if no effect is left.</summary>
    bool WriteReplies();

    /// <summary>Writes pending replies and starts the next other effect. Returns false if there is none.</summary>
    bool CarryOut();

    /// <summary>Called after <see cref="ISessionTurns.Wake"/>.</summary>
    void Woken()
    {
    }

    /// <summary>Called periodically while <see cref="ClientConnection.KeepAlive"/> is on.</summary>
    void KeepAlive()
    {
    }

    /// <summary>Called when the client is idle, to release buffers that are kept only for speed.</summary>
    void ReleaseIdleBuffers();

    /// <summary>Releases the resources of an unfinished transaction.</summary>
    void Abandon();
}
