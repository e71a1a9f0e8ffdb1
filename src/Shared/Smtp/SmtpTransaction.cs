using System.Collections.Immutable;
using MailCluster.Shared.Sasl;

namespace MailCluster.Shared.Smtp;

/// <summary>BODY= of MAIL (RFC 6152 §2, RFC 3030 §3).</summary>
public enum SmtpBodyKind
{
    SevenBit,
    EightBitMime,
    BinaryMime,
}

/// <summary>An address at another host to which a recipient leads.</summary>
/// <param name="Address">As the wire has it.</param>
/// <param name="Queue">Where its copy waits.</param>
/// <param name="ForwardedBy">The alias of ours that leads there; null: the client itself named it.</param>
/// <param name="Owner">Mailbox of the user whose mail is forwarded there; null: it is no user's.</param>
public sealed record RemoteTarget(string Address, QueueKey Queue, string? ForwardedBy = null, MailboxId? Owner = null);

/// <summary>One accepted recipient and where it leads.</summary>
public sealed record SmtpRecipient(SmtpPath Path, ImmutableArray<MailboxId> Mailboxes)
{
    public ImmutableArray<RemoteTarget> Elsewhere { get; init; } = [];

    public NotifyOn Notify { get; init; }

    /// <summary>As in <see cref="ReportWishes"/>.</summary>
    public string? OriginalRecipient { get; init; }
}

/// <summary>A recipient whom a filter refused when the message was there already, while others get it.</summary>
/// <param name="Reply">5yz.</param>
public sealed record RefusedRecipient(SmtpRecipient Recipient, SmtpReply Reply);

/// <summary>
/// The envelope as it stands when the body begins: what the shell needs for trace headers, the size limit while
/// receiving,
/// and the commit.
/// </summary>
/// <param name="Helo">What the client called itself, in characters that a header may have.</param>
/// <param name="Protocol">
/// The "with" of Received: (RFC 3848): SMTP, ESMTP, ESMTPS, ESMTPA, ESMTPSA, UTF8SMTP… (RFC 6531 §4.3).
/// </param>
/// <param name="OctetsMax">
/// Octets of body to keep; beyond it the shell reads on and drops (552 5.3.4 comes at the end).
/// </param>
public sealed record SmtpTransaction(
    string Helo,
    string Protocol,
    SmtpPath From,
    SmtpBodyKind Body,
    bool SmtpUtf8,
    SaslIdentity? User,
    ImmutableArray<SmtpRecipient> Recipients,
    long OctetsMax)
{
    /// <summary>None of <see cref="Recipients"/>: the sender gets a report about them.</summary>
    public ImmutableArray<RefusedRecipient> Refused { get; init; } = [];

    public ReturnedPart Return { get; init; }

    /// <summary>As in <see cref="ReportWishes"/>.</summary>
    public string? EnvelopeId { get; init; }

    /// <summary>REQUIRETLS of MAIL (RFC 8689 §2).</summary>
    public bool RequiresTls { get; init; }
}
