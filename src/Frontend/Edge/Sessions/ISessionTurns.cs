using System.Buffers;
using MailCluster.Frontend.Imap;
using MailCluster.Shared;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>
/// What a driver has its session do for an effect. One thing at a time: whatever is asked for here is done before the
/// next effect is carried out or the next line taken. What is to be done <c>then</c> is done in a turn of the session.
/// </summary>
internal interface ISessionTurns
{
    ClientConnection Connection { get; }

    /// <summary>Goes on at once with an answer that is there, otherwise when it has come.</summary>
    void Ask<TAnswer>(ValueTask<TAnswer> question, Action<TAnswer> then);

    /// <summary>
    /// Asks for the commit of a message, whose answer reaches the client whatever clock runs out meanwhile (I1). What
    /// is asked is told when there is no time for a wait: a clock has run out, or the node drains.
    /// </summary>
    void AskForCommit<TAnswer>(Func<CancellationToken, ValueTask<TAnswer>> question, Action<TAnswer> then);

    /// <summary>
    /// Sends what was said and waits. Should the connection's time end first, it ends with its last line.
    /// </summary>
    void Hold(TimeSpan interval, Action then);

    /// <summary>Drops what was pipelined, sends what was said, and makes the handshake.</summary>
    void StartTls(Action then);

    /// <summary>Sends what was said; behind it both sides compress.</summary>
    void Compress(Action then);

    /// <summary>Reads octets instead of lines until there are enough.</summary>
    void Receive(IIncoming octets, Action then);

    /// <summary>Sends in pieces, each when the client has taken enough of those before.</summary>
    void Send(IOutgoing octets, Action then);

    /// <summary>
    /// Has the driver look for something to do (<see cref="IProtocolDriver.Woken"/>), also while the client is silent.
    /// On any thread.
    /// </summary>
    void Wake();

    /// <summary>Sends what was said and closes.</summary>
    void End(ConnectionEndReason reason);
}

/// <summary>Octets that a client sends between two commands.</summary>
internal interface IIncoming
{
    /// <summary>Takes as many as there is room for. True: it is whole.</summary>
    bool Take(in ReadOnlySequence<byte> octets, out long taken);

    /// <summary>
    /// After each <see cref="Take"/>: makes room if there is none, and keeps the rest of what is whole.
    /// </summary>
    ValueTask StoreAsync(bool isWhole);
}
