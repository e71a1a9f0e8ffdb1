using System.Net;
using MailCluster.Frontend.Edge.Diagnosis;
using MailCluster.Frontend.Edge.Doors;
using MailCluster.Intake;
using MailCluster.Messages;
using MailCluster.Shared;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>The part of <see cref="ISessionTurns"/> that a mail transaction needs.</summary>
internal interface ITransactionTurns
{
    IPEndPoint Remote { get; }

    SourceKey Source { get; }

    /// <summary>Waits for a result, and continues at once if it is already available.</summary>
    void Ask<TAnswer>(ValueTask<TAnswer> question, Action<TAnswer> then);

    /// <summary>
    /// Waits for a message's commit. The result reaches the client even if a timeout expires meanwhile (invariant I1).
    /// The token is cancelled on a timeout or drain, which tells the operation to skip optional waits.
    /// </summary>
    void AskForCommit<TAnswer>(Func<CancellationToken, ValueTask<TAnswer>> question, Action<TAnswer> then);

    /// <summary>Reads raw bytes instead of lines until the receiver has all that it needs.</summary>
    void Receive(IIncoming octets, Action then);
}

/// <summary>
/// The operations that a session actor performs for its protocol driver. Each one completes before the next effect or
/// input line is handled. The <c>then</c> callbacks run inside the actor.
/// </summary>
internal interface ISessionTurns : ITransactionTurns
{
    ClientConnection Connection { get; }

    /// <summary>Times the current command. The driver gives it the result.</summary>
    ref CommandTimer Timer { get; }

    /// <summary>Null unless a protocol log may concern this session. The driver gives it the replies.</summary>
    SessionTranscript? Transcript { get; }

    IPEndPoint ITransactionTurns.Remote => Connection.Remote;

    SourceKey ITransactionTurns.Source => Connection.Source;

    /// <summary>
    /// Flushes the replies and waits. If the connection times out first, it sends the final reply and closes.
    /// </summary>
    void Hold(TimeSpan interval, Action then);

    /// <summary>Discards pipelined input, flushes the replies, and runs the TLS handshake.</summary>
    void StartTls(Action then);

    /// <summary>Flushes the replies, then turns on compression in both directions.</summary>
    void Compress(Action then);

    /// <summary>Flushes the replies that are written, and leaves the rest of the session to the old server.</summary>
    void Pass(Func<Passage> takePassage);

    /// <summary>Sends data in pieces, waiting for the client to read enough of each.</summary>
    void Send(IOutgoing octets, Action then);

    /// <summary>
    /// Schedules a call to <see cref="IProtocolDriver.Woken"/>, even if the client is silent. Safe on any thread.
    /// </summary>
    void Wake();

    /// <summary>Flushes the replies and closes the connection.</summary>
    void End(ConnectionEndReason reason);
}
