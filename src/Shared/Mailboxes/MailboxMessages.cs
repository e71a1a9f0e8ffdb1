using System.Collections.Immutable;

namespace MailCluster.Shared.Mailboxes;

/// <summary>A request to change a mailbox. Reads need no command and use <see cref="MailboxState.Snapshot"/>.</summary>
public abstract record MailboxCommand
{
    private MailboxCommand()
    {
    }

    /// <summary>Delivers a message to INBOX, or to the junk folder if it is marked as junk.</summary>
    /// <param name="Octets">The stored size in bytes.</param>
    /// <param name="WireOctets">The size with CRLF line ends.</param>
    /// <param name="Origin">The metadata of an imported message, or null.</param>
    public sealed record Deliver(
        BodyId Body,
        uint Octets,
        uint WireOctets,
        MessageTraits Traits = MessageTraits.None,
        MessageOrigin? Origin = null) : MailboxCommand
    {
        /// <summary>The copies for those mailboxes whose filters have chosen folders or flags.</summary>
        internal IReadOnlyDictionary<MailboxId, ImmutableArray<FiledCopy>>? Filings { get; init; }

        /// <summary>The <see cref="DeliveryFields"/> that each mailbox's copy still has to get.</summary>
        internal IReadOnlyDictionary<MailboxId, string>? Fields { get; init; }

        /// <summary>The bodies that take the place of the shared one, once the fields have been added.</summary>
        internal IReadOnlyDictionary<MailboxId, Deliver>? Copies { get; init; }

        internal Deliver For(MailboxId mailbox) => Copies?.GetValueOrDefault(mailbox) ?? this;
    }

    /// <summary>
    /// Removes exactly these messages from INBOX (invariant I5). A message that is already gone counts as removed,
    /// because two sessions may have marked it. RFC 1939 §6 only requires that it is removed.
    /// </summary>
    public sealed record Remove(ImmutableArray<MessageNumber> Numbers) : MailboxCommand;
}

/// <summary>Why a command was rejected.</summary>
public enum MailboxRefusal
{
    None,

    /// <summary>
    /// The folder has run out of UIDs and needs a new UIDVALIDITY (RFC 9051 §2.3.1.1). Senders get a temporary error.
    /// </summary>
    UidsExhausted,

    /// <summary>
    /// The imported unique-id is a decimal number that another message has or may have had (STANXPOP3-C0008).
    /// </summary>
    UniqueIdTaken,
}

/// <summary>
/// The outcome of a command: an event to commit, a refusal, or neither when there is nothing left to change (a removal
/// of messages that are all gone).
/// </summary>
public readonly record struct MailboxDecision(MailboxEvent? Event, MailboxRefusal Refusal)
{
    public static readonly MailboxDecision NothingToDo = new(null, MailboxRefusal.None);

    public bool IsRefused => Refusal != MailboxRefusal.None;
}
