namespace MailCluster.LoadTest.Loops;

/// <summary>The reason why a connection ended.</summary>
internal enum ConnectionEnd
{
    None,
    Refused,
    Unreachable,
    NoPort,
    NoDescriptor,
    ClosedByPeer,
    Reset,
    TimedOut,
    TlsFailed,

    /// <summary>The server answered the start of the TLS handshake with an alert.</summary>
    TlsAlert,
    ClosedHere,
}
