namespace MailCluster.Shared.Mailboxes;

/// <summary>
/// The IMAP system flags (RFC 9051 §2.3.2), which an imported message can also bring. The values are stored, so their
/// meaning must not change. POP3 does not show them.
/// </summary>
[Flags]
public enum MessageAttributes
{
    None = 0,
    Seen = 1,
    Answered = 2,
    Flagged = 4,
    Deleted = 8,
    Draft = 16,
}

/// <summary>The metadata of a message that is imported from another server.</summary>
/// <param name="InternalDate">When the message arrived at the old server.</param>
/// <param name="UniqueId">
/// A unique-id that satisfies <see cref="ForeignUniqueId.IsValid"/>, or null to use the message's number.
/// </param>
public sealed record MessageOrigin(DateTimeOffset InternalDate, MessageAttributes Flags, string? UniqueId);
