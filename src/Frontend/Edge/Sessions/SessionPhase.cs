namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>
/// The behaviours of a <see cref="SessionActor"/>. It keeps its phase in a field: Akka's own Become gives an actor a
/// stack and several collections, some 380 bytes for each idle connection.
/// </summary>
internal enum SessionPhase : byte
{
    /// <summary>Waits for the message that brings its connection.</summary>
    Unconnected,

    /// <summary>TLS has the socket, before the greeting or after STARTTLS: no input is taken.</summary>
    Handshaking,
    Serving,
    Closed,
}
