using MailCluster.Shared.Smtp;

namespace MailCluster.Actors.Outbound.Reports;

/// <summary>Action: of a report (RFC 3464 §2.3.3), the gravest first.</summary>
public enum ReportedAction
{
    /// <summary>Nobody tries again.</summary>
    Failed,

    /// <summary>It is tried again.</summary>
    Delayed,

    /// <summary>Handed to a host that reports no successes.</summary>
    Relayed,

    /// <summary>An alias has led to several addresses.</summary>
    Expanded,

    /// <summary>In the mailbox.</summary>
    Delivered,
}

/// <summary>What has become of a message for one recipient.</summary>
/// <param name="Address">
/// The address as written in SMTP. For a forwarded copy it is our user's own: where his mail goes is nobody's
/// business (RFC 3464 §4.2).
/// </param>
/// <param name="Reply">The last one, of <see cref="Host"/> or of us.</param>
/// <param name="Notify">What NOTIFY= of RCPT asked for.</param>
public sealed record ReportedRecipient(string Address, ReportedAction Action, RemoteReply Reply, NotifyOn Notify)
{
    /// <summary>As in <see cref="ReportWishes"/>.</summary>
    public string? OriginalRecipient { get; init; }

    /// <summary>The host elsewhere that replied or was tried; null: none was.</summary>
    public string? Host { get; init; }

    public DateTimeOffset? LastAttempt { get; init; }

    /// <summary>When attempts at a delayed copy end; null: not said.</summary>
    public DateTimeOffset? TriedUntil { get; init; }
}

/// <summary>The message that a report is about.</summary>
/// <param name="HostName">Our host name.</param>
/// <param name="QueueId">The id that the client was told at the end of its data.</param>
/// <param name="Sender">The reverse-path as the wire has it; never the null one.</param>
/// <param name="Octets">
/// The stored message: all its octets, or at least its header. More than <see cref="ReturnedMessage.OctetsMax"/> are
/// of no use.
/// </param>
/// <param name="IsWhole"><paramref name="Octets"/> are all there are.</param>
public sealed record ReportedMessage(
    string HostName, string QueueId, string Sender, DateTimeOffset Arrived, ReadOnlyMemory<byte> Octets, bool IsWhole)
{
    public ReturnedPart Return { get; init; }

    /// <summary>As in <see cref="ReportWishes"/>.</summary>
    public string? EnvelopeId { get; init; }

    /// <summary>MAIL had SMTPUTF8.</summary>
    public bool IsSmtpUtf8 { get; init; }

    /// <summary>MAIL had REQUIRETLS; the report then goes the same way (RFC 8689 §5).</summary>
    public bool RequiresTls { get; init; }
}
