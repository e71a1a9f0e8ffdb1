using Akka.Actor;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Mailboxes;

/// <summary>
/// The pending writes of one mailbox actor, in the order in which it made them. A write batch with several mailboxes
/// may end before a write that this mailbox made earlier. Results are still published in the original order, because
/// message numbers and UIDs would otherwise appear out of order.
/// </summary>
internal sealed class PendingWrites
{
    /// <summary>The list is compacted when at least this many of its entries, and half of all, are taken.</summary>
    private const int CompactedFrom = 256;

    // The entries before _head were taken, and are null.
    private readonly List<PendingWrite> _writes = [];
    private int _head;

    public bool IsEmpty => _head == _writes.Count;

    /// <summary>True if a later write has ended before an earlier one.</summary>
    public bool IsOutOfOrder { get; private set; }

    public void Add(PendingWrite write) => _writes.Add(write);

    /// <summary>Returns whether a pending write is one that the condition rules out.</summary>
    public bool Violate(ChangeCondition condition)
    {
        for (var i = _head; i < _writes.Count; i++)
        {
            var write = _writes[i];
            var isNewer = write.Event?.ModSeq.Value > condition.Since.Value;
            if (isNewer && write.Impact >= condition.Impact)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Returns whether a pending write creates exactly the folders that the change would. That happens when several
    /// connections of a new user log in during one slow commit.
    /// </summary>
    public bool AlreadyCreate(MailboxChange change)
    {
        if (change is not MailboxChange.CreateFolders create)
        {
            return false;
        }

        for (var i = _head; i < _writes.Count; i++)
        {
            if (_writes[i].Creation is { } pending && pending.Folders.SequenceEqual(create.Folders))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns null if no delivery and no IMAP change of messages is pending.</summary>
    public PendingWrite? LastDeliveryOrChange() => _writes.FindLast(static write => write
        is { Event: MailboxEvent.MessageAdded }
        or { IsFiled: true }
        or { Event: not null, Reply: MailboxProtocol.Changed });

    /// <summary>
    /// Records a write batch's outcome. Returns false if the write batch belongs to another actor instance or was given
    /// up.
    /// </summary>
    public bool TryEnd(CommitUnit unit, CommitOutcome outcome)
    {
        for (var i = _head; i < _writes.Count; i++)
        {
            if (ReferenceEquals(_writes[i].Unit, unit))
            {
                _writes[i].Outcome = outcome;
                IsOutOfOrder |= i > _head;
                return true;
            }
        }

        return false;
    }

    /// <summary>Removes and returns the oldest write if it has ended.</summary>
    public bool TryTake(out PendingWrite write)
    {
        if (IsEmpty || _writes[_head].Outcome is null)
        {
            write = null!;
            IsOutOfOrder = IsOutOfOrder && AnyEnded();
            return false;
        }

        write = _writes[_head];
        _writes[_head] = null!;
        _head++;
        if (_head == _writes.Count)
        {
            _writes.Clear();
            _head = 0;
        }
        else if (_head >= CompactedFrom && _head * 2 >= _writes.Count)
        {
            _writes.RemoveRange(0, _head);
            _head = 0;
        }

        return true;
    }

    /// <summary>Drops all pending writes and tells their callers that the outcome is unknown.</summary>
    public void GiveUp(AskFailure why)
    {
        for (var i = _head; i < _writes.Count; i++)
        {
            _writes[i].Asker.Refuse(why);
            _writes[i].InterruptReaders();
        }

        _writes.Clear();
        _head = 0;
        IsOutOfOrder = false;
    }

    private bool AnyEnded()
    {
        for (var i = _head; i < _writes.Count; i++)
        {
            if (_writes[i].Outcome is not null)
            {
                return true;
            }
        }

        return false;
    }
}

/// <summary>A mailbox's part of a write batch that has not ended yet, and what to do when it ends.</summary>
/// <param name="unit">The write batch that the write belongs to.</param>
/// <param name="event">
/// Null for a write that changes no messages, such as a removal that only waits for earlier removals.
/// </param>
/// <param name="asker">
/// The actor that receives the reply. Nobody for a delivery, whose caller awaits the write batch instead.
/// </param>
internal sealed class PendingWrite(CommitUnit unit, MailboxEvent? @event, IActorRef asker)
{
    public CommitUnit Unit { get; } = unit;

    public MailboxEvent? Event { get; } = @event;

    public IActorRef Asker { get; } = asker;

    /// <summary>The mailbox size in bytes below which this removal allows another quota warning.</summary>
    public long? RearmBelow { get; init; }

    /// <summary>True if the write delivers the quota warning.</summary>
    public bool IsNotice { get; init; }

    public WriteImpact Impact { get; init; } =
        @event is MailboxEvent.MessagesRemoved ? WriteImpact.Removal : WriteImpact.Delivery;

    /// <summary>True for a delivery whose folders a filter has chosen.</summary>
    public bool IsFiled { get; init; }

    /// <summary>True for a delivery that gives the mailbox new keywords.</summary>
    public bool AddsKeywords { get; init; }

    /// <summary>The change, if the write creates folders and does nothing else.</summary>
    public MailboxChange.CreateFolders? Creation { get; init; }

    /// <summary>The reply to send after the commit.</summary>
    public object Reply { get; init; } = MailboxProtocol.Removed.Yes;

    /// <summary>False if more commits of the same request follow. A failure is reported in any case.</summary>
    public bool IsAnswered { get; init; } = true;

    /// <summary>Runs after the commit and before the reply is sent.</summary>
    public Action? Then { get; init; }

    /// <summary>
    /// True if the write may name something that is gone. A refusal then does not mean that the mailbox's state is
    /// wrong.
    /// </summary>
    public bool MayConflict { get; init; }

    /// <summary>Null until the write batch has ended.</summary>
    public CommitOutcome? Outcome { get; set; }

    /// <summary>Requests for a snapshot that wait until this write has ended.</summary>
    public List<IActorRef>? Readers { get; set; }

    /// <summary>Makes the readers repeat their requests, which then wait for the mailbox to be loaded again.</summary>
    public void InterruptReaders()
    {
        if (Readers is null)
        {
            return;
        }

        foreach (var reader in Readers)
        {
            reader.Refuse(AskFailure.Interrupted);
        }
    }
}
