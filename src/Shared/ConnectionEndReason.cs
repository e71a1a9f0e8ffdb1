namespace MailCluster.Shared;

/// <summary>The reason why a connection ended. Logs, metric labels and tests use the same names.</summary>
public enum ConnectionEndReason
{
    /// <summary>The client sent QUIT.</summary>
    Quit,

    /// <summary>The client closed or reset the connection without sending QUIT.</summary>
    ClientClosed,

    /// <summary>The client sent nothing within the inactivity timeout (OXSMTP-EV-02, STANXPOP3-V0002).</summary>
    Inactivity,

    /// <summary>The connection reached its maximum total duration (OXSMTP-EV-01).</summary>
    ConnectionTimeout,

    /// <summary>The client did not read the server's response in time.</summary>
    WriteTimeout,

    /// <summary>The client made more protocol errors than MaxProtocolErrors allows (OXSMTP-EV-11).</summary>
    ProtocolErrors,

    /// <summary>The client failed to log in more often than MaxLogonFailures allows (OXSMTP-EV-11).</summary>
    LogonFailures,

    /// <summary>The TLS handshake failed.</summary>
    TlsFailed,

    /// <summary>The PROXY header was missing, malformed or late.</summary>
    ProxyHeader,

    /// <summary>A connection limit or rate limit was exceeded (OXSMTP-EV-08, EV-15, EV-16).</summary>
    LimitExceeded,

    /// <summary>The listener does not allow this IP address or user (OXSMTP-EV-14, EV-17).</summary>
    NotAllowed,

    /// <summary>The node is draining before it shuts down.</summary>
    Draining,

    /// <summary>An internal error occurred. The details are in the log.</summary>
    ServerFault,

    /// <summary>The logged-in user, or the user's domain or tenant, was suspended or removed.</summary>
    AccountDisabled,

    /// <summary>The session was ended through the command line, the admin API or the console.</summary>
    EndedByAdministrator,

    /// <summary>The password with which the session logged in was changed or revoked.</summary>
    LoginRevoked,

    /// <summary>The session used another user's mailbox or folder, and lost rights to it.</summary>
    AccessWithdrawn,

    /// <summary>The session used another user's mailbox, and the store was unavailable to check its rights.</summary>
    AccessUnchecked,

    /// <summary>An idle IMAP session was closed so that its client reconnects to a node with fewer sessions.</summary>
    Rebalanced,
}
