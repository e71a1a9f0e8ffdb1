using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;

namespace MailCluster.Actors.Storage;

/// <summary>What was said in MAIL and RCPT about one copy of a message.</summary>
/// <param name="Sender">The reverse-path; empty for the null one (RFC 5321 §4.5.5).</param>
/// <param name="Recipient">The address that RCPT named, which may be an alias of the mailbox.</param>
/// <param name="AuthenticatedUser">Null: the client was nobody in particular.</param>
public sealed record SpoolEnvelope(
    string Sender, string Recipient, SmtpBodyKind Body, bool SmtpUtf8, string? AuthenticatedUser)
{
    public ReportWishes Wishes { get; init; } = ReportWishes.None;
}

/// <summary>What is noted of a copy for a host elsewhere. The numbers are stored.</summary>
[Flags]
public enum SpoolMarks
{
    None = 0,

    /// <summary>The sender has been told that it is late.</summary>
    DelayTold = 1,

    /// <summary>Only over verified TLS (RFC 8689).</summary>
    RequiresTls = 2,

    /// <summary>Its user has sent to more recipients than he may: it waits for an operator.</summary>
    HeldByLimit = 4,

    /// <summary>An operator holds it, or it is junk and waits for one.</summary>
    HeldByOperator = 8,

    /// <summary>It has failed for good and only waits for its report; its last error says why.</summary>
    Failed = 16,
}

/// <summary>Where a copy for a host elsewhere waits.</summary>
/// <param name="ForwardedBy">
/// The alias of ours that leads there, which ORCPT names: the copy leaves with a sender of its domain. Null: it was
/// sent there.
/// </param>
public sealed record RemoteCopy(QueueKey Queue, SpoolMarks Marks = SpoolMarks.None, string? ForwardedBy = null)
{
    public bool HasFailed => (Marks & SpoolMarks.Failed) != 0;

    public bool IsHeld => (Marks & (SpoolMarks.HeldByLimit | SpoolMarks.HeldByOperator)) != 0;
}

/// <summary>One copy of an acknowledged message that is not in its mailbox, or at the host elsewhere, yet.</summary>
/// <param name="Mailbox">0 of a copy for a host elsewhere.</param>
/// <param name="Octets">Size as stored.</param>
/// <param name="WireOctets">Size with every line ended by CRLF.</param>
/// <param name="Queued">When the message was accepted.</param>
/// <param name="Attempts">Number of failed attempts.</param>
/// <param name="NextAttempt">Null: given up, until an administrator asks for another one.</param>
/// <param name="LastError">Why the last attempt failed; null before one has.</param>
/// <param name="Traits">What the message's octets were found to contain.</param>
public sealed record SpoolRow(
    SpoolId Id,
    MailboxId Mailbox,
    BodyId Body,
    uint Octets,
    uint WireOctets,
    SpoolEnvelope Envelope,
    DateTimeOffset Queued,
    int Attempts,
    DateTimeOffset? NextAttempt,
    string? LastError,
    MessageTraits Traits = MessageTraits.None)
{
    /// <summary>Null: it is for a mailbox of ours.</summary>
    public RemoteCopy? Remote { get; init; }

    /// <summary>The shard whose home delivers it.</summary>
    public int Shard => Remote?.Queue.Shard ?? Mailbox.Shard;

    public bool IsParked => NextAttempt is null;

    /// <summary>
    /// When it became due. New rows are stored as due in 1970, so that no clock delays them; for those this is
    /// the time of acceptance.
    /// </summary>
    public DateTimeOffset? DueSince => NextAttempt == DateTimeOffset.UnixEpoch ? Queued : NextAttempt;
}
