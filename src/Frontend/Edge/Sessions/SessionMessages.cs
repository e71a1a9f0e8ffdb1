using Akka.Event;
using MailCluster.Shared;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>The messages that wake a session actor. They carry no data, so a wake-up does not allocate.</summary>
internal sealed class Signal : IDeadLetterSuppression
{
    /// <summary>The pending read has completed.</summary>
    public static readonly Signal Readable = new(nameof(Readable));

    /// <summary>Another pending operation has completed: a request, a handshake or a flush.</summary>
    public static readonly Signal Answered = new(nameof(Answered));

    /// <summary>One of the connection's timers may have expired.</summary>
    public static readonly Signal Clock = new(nameof(Clock));

    /// <summary>The client disconnected while a reply was being delayed.</summary>
    public static readonly Signal Gone = new(nameof(Gone));

    /// <summary>The driver asked to be woken, for example because the selected IMAP folder changed.</summary>
    public static readonly Signal Wakeup = new(nameof(Wakeup));

    /// <summary>
    /// The node is draining. This is sent repeatedly, to disconnect clients once they have been idle.
    /// </summary>
    public static readonly Signal Drain = new(nameof(Drain));

    /// <summary>The node has too many sessions. This one ends if it is idle, and otherwise continues.</summary>
    public static readonly Signal Dismiss = new(nameof(Dismiss));

    private readonly string _name;

    private Signal(string name) => _name = name;

    public override string ToString() => _name;
}

/// <summary>Asks the session supervisor to start a session for a connection.</summary>
internal sealed record Serve(ClientConnection Connection, MailBinding Binding);

/// <summary>Tells a session to send its final reply and close.</summary>
internal sealed record SessionEnd(ConnectionEndReason Reason) : IDeadLetterSuppression;
