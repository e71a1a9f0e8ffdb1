using System.Collections.Immutable;

namespace MailCluster.Shared.Mailboxes;

/// <summary>
/// A change that the mailbox actor has decided on. The store writes it as rows in one commit; there is no event
/// journal. An event takes effect in two stages: <see cref="MailboxState.Apply"/> reserves its ids at once, and
/// <see cref="MailboxState.Publish"/> makes it visible after the commit.
/// </summary>
public abstract record MailboxEvent
{
    private MailboxEvent()
    {
    }

    /// <summary>The MODSEQ under which clients see the change.</summary>
    public abstract ModSeq ModSeq { get; init; }

    public sealed record MessageAdded(
        FolderId Folder,
        MessageNumber Number,
        Uid Uid,
        ModSeq ModSeq,
        BodyId Body,
        uint Octets,
        uint WireOctets,
        DateTimeOffset InternalDate,
        MessageTraits Traits = MessageTraits.None,
        MessageAttributes Flags = MessageAttributes.None,
        string? ForeignUniqueId = null) : MailboxEvent
    {
        public override ModSeq ModSeq { get; init; } = ModSeq;
    }

    /// <param name="Numbers">
    /// At least one number, strictly ascending. All messages exist, and no earlier event is removing them.
    /// </param>
    public sealed record MessagesRemoved(
        FolderId Folder, ImmutableArray<MessageNumber> Numbers, ModSeq ModSeq) : MailboxEvent
    {
        public override ModSeq ModSeq { get; init; } = ModSeq;
    }

    /// <summary>
    /// A change that does not affect INBOX's message list, such as one to flags or to another folder.
    /// </summary>
    /// <param name="LastNumber">The highest message number assigned so far.</param>
    public sealed record Elsewhere(MessageNumber LastNumber, ModSeq ModSeq) : MailboxEvent
    {
        public override ModSeq ModSeq { get; init; } = ModSeq;
    }

    /// <summary>Several events that are committed together, in this order.</summary>
    public sealed record Several(ImmutableArray<MailboxEvent> Events) : MailboxEvent
    {
        public override ModSeq ModSeq { get; init; } = Events[^1].ModSeq;
    }
}
