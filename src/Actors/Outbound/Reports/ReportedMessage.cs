using MailCluster.Shared.Smtp;

namespace MailCluster.Actors.Outbound.Reports;

/// <summary>The Action field of a DSN (RFC 3464 §2.3.3), most severe first.</summary>
public enum ReportedAction
{
    /// <summary>Delivery has failed permanently.</summary>
    Failed,

    /// <summary>Delivery will be retried.</summary>
    Delayed,

    /// <summary>The message was passed to a server that does not send success DSNs.</summary>
    Relayed,

    /// <summary>An alias expanded to several addresses.</summary>
    Expanded,

    /// <summary>The message was delivered to the mailbox.</summary>
    Delivered,
}

/// <summary>The delivery result for one recipient.</summary>
/// <param name="Address">
/// The address as written in SMTP. For a forwarded copy, it is our user's own address, because the forwarding target is
/// confidential (RFC 3464 §4.2).
/// </param>
/// <param name="Reply">The last reply from <see cref="Host"/>, or a locally generated one.</param>
/// <param name="Notify">The NOTIFY parameter of RCPT.</param>
public sealed record ReportedRecipient(string Address, ReportedAction Action, RemoteReply Reply, NotifyOn Notify)
{
    /// <summary>The decoded ORCPT= value, or null if it was not given (see <see cref="ReportWishes"/>).</summary>
    public string? OriginalRecipient { get; init; }

    /// <summary>The remote server that replied or was tried, or null if there was none.</summary>
    public string? Host { get; init; }

    public DateTimeOffset? LastAttempt { get; init; }

    /// <summary>When retries of a delayed copy will end. If null, the DSN omits it.</summary>
    public DateTimeOffset? TriedUntil { get; init; }
}

/// <summary>The message that a DSN reports on.</summary>
/// <param name="HostName">Our host name.</param>
/// <param name="QueueId">The id that the client received in the reply to its message data.</param>
/// <param name="Sender">The reverse-path as written in SMTP. It is never the null sender.</param>
/// <param name="Octets">
/// The stored message, or at least its header. Bytes beyond <see cref="ReturnedMessage.OctetsMax"/> are not used.
/// </param>
/// <param name="IsWhole">True if <paramref name="Octets"/> holds the whole message.</param>
public sealed record ReportedMessage(
    string HostName, string QueueId, string Sender, DateTimeOffset Arrived, ReadOnlyMemory<byte> Octets, bool IsWhole)
{
    public ReturnedPart Return { get; init; }

    /// <summary>The decoded ENVID= value, or null if it was not given.</summary>
    public string? EnvelopeId { get; init; }

    /// <summary>True if MAIL had the SMTPUTF8 parameter.</summary>
    public bool IsSmtpUtf8 { get; init; }

    /// <summary>True if MAIL had REQUIRETLS, which then applies to the DSN too (RFC 8689 §5).</summary>
    public bool RequiresTls { get; init; }
}
