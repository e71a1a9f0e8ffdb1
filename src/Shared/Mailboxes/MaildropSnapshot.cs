using System.Collections.Immutable;

namespace MailCluster.Shared.Mailboxes;

/// <summary>
/// The immutable message list of an INBOX at one generation, sorted by number. A POP3 session keeps its snapshot until
/// it ends, even if the mailbox changes (STANXPOP3-C0004). Sessions of one generation share one instance.
/// </summary>
/// <param name="ForeignUniqueIds">The imported unique-ids. If null, each message's number is its unique-id.</param>
public sealed record MaildropSnapshot(
    MailboxId Mailbox,
    long Generation,
    ImmutableArray<MessageEntry> Messages,
    ForeignUniqueIds? ForeignUniqueIds = null);
