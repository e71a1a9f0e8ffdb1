using MailCluster.Shared;
using MailCluster.Shared.ManageSieve;
using MailCluster.Shared.Pop3;
using MailCluster.Shared.Smtp;

namespace MailCluster.Frontend.Edge.Accept;

/// <summary>Why a connection is refused. Several reasons share a reply code, so metrics record the reason.</summary>
internal enum ConnectionRefusal
{
    /// <summary>The node is draining (OXSMTP-EV-13).</summary>
    Draining,

    /// <summary>The client is in a gateway's BlockedIPRanges (OXSMTP-EV-17).</summary>
    Blocked,

    /// <summary>The client is outside RemoteIPRanges (OXSMTP-EV-14).</summary>
    NotAccepted,

    /// <summary>Disk space or memory is low (OXSMTP-EV-12).</summary>
    OutOfResources,

    /// <summary>MaxInboundConnections (OXSMTP-EV-15) or MaxConnections is reached.</summary>
    BindingFull,

    /// <summary>MaxInboundConnectionPerSource (OXSMTP-EV-16) or MaxConnectionFromSingleIP is reached.</summary>
    SourceFull,

    /// <summary>The node that counts this client's connections does not respond (OXSMTP-EV-13).</summary>
    LimitUnknown,
}

/// <summary>Maps a refusal reason to each protocol's reply and to its metric label.</summary>
internal static class ConnectionRefusals
{
    /// <summary>A TLSPlaintext record with the two-byte alert "fatal, internal_error".</summary>
    private static readonly byte[] FatalAlert = [21, 3, 3, 0, 2, 2, 80];

    public static SmtpGreetingRefusal ForSmtp(ConnectionRefusal why) => why switch
    {
        ConnectionRefusal.Draining or ConnectionRefusal.LimitUnknown => SmtpGreetingRefusal.NotAvailable,
        ConnectionRefusal.Blocked => SmtpGreetingRefusal.AddressNotAllowed,
        ConnectionRefusal.NotAccepted => SmtpGreetingRefusal.BindingNotConfigured,
        ConnectionRefusal.OutOfResources => SmtpGreetingRefusal.OutOfResources,
        ConnectionRefusal.BindingFull => SmtpGreetingRefusal.TooManyConnections,
        ConnectionRefusal.SourceFull => SmtpGreetingRefusal.TooManyConnectionsFromSource,
        _ => throw new System.Diagnostics.UnreachableException(),
    };

    public static Pop3Reply ForPop3(ConnectionRefusal why) => why switch
    {
        ConnectionRefusal.Draining => Pop3Replies.Draining,
        ConnectionRefusal.LimitUnknown => Pop3Replies.NotAvailable,
        _ => Pop3Replies.TooManyConnections,
    };

    public static ManageSieveEffect.Reply ForManageSieve(ConnectionRefusal why) => why switch
    {
        ConnectionRefusal.Draining => ManageSieveReplies.ForEnd(ConnectionEndReason.Draining)!,
        ConnectionRefusal.LimitUnknown => ManageSieveReplies.Bye("Try again later", ManageSieveReplies.TryLater),
        _ => ManageSieveReplies.TooManyConnections,
    };

    /// <summary>
    /// Returns the bytes to send to a connection that is shed under overload (OXSMTP-EV-15, RFC 3206 §3). With implicit
    /// TLS it is the internal_error alert (RFC 8446 §6.2), because a text reply would need an expensive handshake.
    /// </summary>
    public static ReadOnlyMemory<byte> OnTheWire(BindingEdge binding) => binding switch
    {
        { Tls: Options.BindingTls.Implicit } => FatalAlert,
        { Protocol: "imap" } => "* BYE [LIMIT] Too many connections\r\n"u8.ToArray(),
        { Protocol: "sieve" } => ManageSieveReplies.TooManyConnections.Bytes,
        { Protocol: "smtp" } => SmtpSession.Refusal(SmtpGreetingRefusal.TooManyConnections).Wire,
        _ => Pop3Replies.TooManyConnections.Wire,
    };

    /// <summary>Returns the reason as the console and "mailcluster activity" show it.</summary>
    public static string Describe(ConnectionRefusal why) => why switch
    {
        ConnectionRefusal.Draining => "Connection refused: the node is draining",
        ConnectionRefusal.Blocked => "Connection refused: the address is blocked",
        ConnectionRefusal.NotAccepted => "Connection refused: the address is outside RemoteIPRanges",
        ConnectionRefusal.OutOfResources => "Connection refused: disk space or memory is low",
        ConnectionRefusal.BindingFull => "Connection refused: the listener is full",
        ConnectionRefusal.SourceFull => "Connection refused: too many from one address",
        _ => "Connection refused: its limit could not be checked",
    };

    public static string NameOf(ConnectionRefusal why) => why switch
    {
        ConnectionRefusal.Draining => "draining",
        ConnectionRefusal.Blocked => "blocked",
        ConnectionRefusal.NotAccepted => "not_accepted",
        ConnectionRefusal.OutOfResources => "out_of_resources",
        ConnectionRefusal.BindingFull => "binding_full",
        ConnectionRefusal.SourceFull => "source_full",
        ConnectionRefusal.LimitUnknown => "limit_unknown",
        _ => throw new System.Diagnostics.UnreachableException(),
    };
}
