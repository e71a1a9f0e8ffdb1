namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>
/// The states of a <see cref="SessionActor"/>. It keeps its state in a field, because Akka's Become allocates a stack
/// and several collections: about 380 bytes for each idle connection.
/// </summary>
internal enum SessionPhase : byte
{
    /// <summary>The actor is waiting for the message with its connection.</summary>
    Unconnected,

    /// <summary>A TLS handshake is running, before the greeting or after STARTTLS. No commands are read.</summary>
    Handshaking,
    Serving,

    /// <summary>An old server has accepted the login, and the bytes are copied in both directions.</summary>
    Passing,
    Closed,
}
