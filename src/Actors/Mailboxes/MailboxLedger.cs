using System.Diagnostics;
using Akka.Actor;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Mailboxes;

/// <summary>
/// A loaded mailbox and its writes under way: decides, contributes to units, and makes the state follow their ends.
/// Owned by one instance of the actor; when its knowledge is in doubt, it is thrown away and loaded again.
/// </summary>
/// <param name="home">Under which it was loaded, and so the only one that it may write under (I3).</param>
internal sealed class MailboxLedger(
    MailboxState state, FolderChanges folders, QuotaWatch watch, ShardEpoch home, MailboxParts parts,
    IDeliveryParticipant participant)
{
    private readonly PendingWrites _pending = new();
    private Deliver? _held;
    private LargeCopy? _copy;
    private bool _isCopyCommitting;

    /// <summary>A full load may find unused keywords that this ledger does not know of.</summary>
    private bool _mayHaveFreedKeywords;

    public bool IsQuiet => _pending.IsEmpty && _copy is null;

    /// <summary>False: requests that need the messages of INBOX have to wait for a full load.</summary>
    public bool IsInboxListed => folders.IsInboxListed;

    /// <summary>A large COPY is running or being rolled back.</summary>
    public bool IsCopying => _copy is not null;

    public bool IsRollingBack => _copy is { IsRollback: true };

    /// <summary>
    /// Something is committed, and perhaps acknowledged, that cannot be shown before an earlier write has ended.
    /// </summary>
    public bool IsOutOfOrder => _pending.IsOutOfOrder;

    /// <summary>
    /// In a cluster, the node that forwarded a delivery may find it in the database and acknowledge it before this
    /// node learns of the commit. The snapshot therefore waits for the deliveries that are pending now (I11).
    /// </summary>
    public void SendSnapshot(IActorRef reader)
    {
        if (home.Epoch != 0 && _pending.LastDelivery() is { } delivery)
        {
            (delivery.Readers ??= []).Add(reader);
        }
        else
        {
            reader.Answer(new MailboxProtocol.Snapshot(state.Snapshot()));
        }
    }

    public MaildropTotals Totals() => new(state.Count, state.Octets);

    /// <summary>Octets in all folders, as far as they are committed.</summary>
    private long Octets => state.Octets + folders.OtherOctets;

    /// <summary>A delivery of this mailbox is not in the lane yet, so nothing else may go there before it.</summary>
    public bool IsHeld => _held is not null;

    /// <summary>
    /// Looked at after a write has been counted as outstanding: who hands the shard over first says that it moves and
    /// then looks for outstanding writes, so one of the two sees the other.
    /// </summary>
    public bool IsAtHome => home.Epoch == 0
        || (parts.Homes.Find(home.Shard) is { Kind: HomeKind.Here } now && now.Epoch == home.Epoch);

    /// <summary>Takes over what the load has left to do.</summary>
    public void Begin(MailboxImage image)
    {
        _mayHaveFreedKeywords = image.IsBrief;
        if (image.UnfinishedCopy is { } unfinished)
        {
            _copy = new LargeCopy(state, folders, parts.Options.MessagesPerCommit, unfinished);
        }
    }

    /// <summary>Whether the message may go into the folder that a large COPY is writing to.</summary>
    public bool CollidesWithCopy(Deliver deliver) => _copy is { Folder: var target } && (target == FolderId.Inbox
        || (target == folders.Junk?.Id && (deliver.Command.Traits & MessageTraits.Junk) != 0));

    /// <summary>Queues the next commit of a large COPY, if one is due.</summary>
    /// <returns>False: the COPY has failed, and the mailbox must be loaded again to roll it back.</returns>
    public bool TryContinueCopy(DateTimeOffset now)
    {
        if (_copy is not { } copy || _isCopyCommitting || IsHeld)
        {
            return true;
        }

        var step = copy.Next(now);
        var write = new PendingWrite(new CommitUnit(1), step.Event, copy.Asker)
        {
            Reply = new MailboxProtocol.Changed(step.Reply),
            IsAnswered = copy.IsAtLastCommit,
            Then = () =>
            {
                step.Then?.Invoke();
                (_copy, _isCopyCommitting) = (copy.IsAtLastCommit ? null : copy, false);
            },
        };
        if (step.Operations.IsDefault)
        {
            _copy = null;
            copy.Asker.Answer(write.Reply);
            return false;
        }

        _isCopyCommitting = Contribute(write, step.Operations.AsSpan());
        return _isCopyCommitting;
    }

    public void Deliver(Deliver deliver, DateTimeOffset now)
    {
        var decision = MailboxDecider.Decide(state, deliver.Command, now, folders.Junk);
        if (decision.Event is not MailboxEvent.MessageAdded added)
        {
            if (decision.Refusal == MailboxRefusal.UidsExhausted)
            {
                MailboxLog.UidsExhausted(parts.Log, state.Mailbox.Value);
            }

            deliver.TryGiveUp(decision.Refusal);
            return;
        }

        watch.Refresh();
        RearmWarning();
        parts.Outstanding.Begin(state.Mailbox, deliver.IsShared ? deliver : null);
        if (!IsAtHome)
        {
            parts.Outstanding.End(state.Mailbox, deliver.Unit);
            deliver.Refuse(AskFailure.NotHere, ActorRefs.Nobody);
            return;
        }

        Guard(deliver.Unit);
        var join = deliver.Join(participant, Write(added));
        if (join == DeliveryJoin.Over)
        {
            parts.Outstanding.End(state.Mailbox, deliver.Unit);
            return;
        }

        state.Apply(added);
        folders.Apply(added);
        _pending.Add(new PendingWrite(deliver.Unit, added, ActorRefs.Nobody));
        if (join == DeliveryJoin.Held)
        {
            _held = deliver;
        }
        else
        {
            parts.Outstanding.Release(state.Mailbox, deliver);
        }

        deliver.Continue(join);
    }

    /// <summary>True: what was put aside may go on.</summary>
    public bool TryRelease(CommitUnit unit)
    {
        if (!ReferenceEquals(_held?.Unit, unit))
        {
            return false;
        }

        _held = null;
        return true;
    }

    /// <param name="asker">Is told <see cref="MailboxProtocol.Removed"/> after the commit.</param>
    public void Remove(MailboxCommand.Remove remove, IActorRef asker, DateTimeOffset now)
    {
        var removed = MailboxDecider.Decide(state, remove, now).Event;
        if (removed is null && _pending.IsEmpty)
        {
            asker.Answer(MailboxProtocol.Removed.Yes);
            return;
        }

        _mayHaveFreedKeywords = true;

        // With nothing left to remove, the removal may still be on its way: an empty unit ends after it.
        var rearmBelow = removed is null ? null : watch.RearmBelow;
        var write = new PendingWrite(new CommitUnit(1), removed, asker) { RearmBelow = rearmBelow };
        var isPlaced = (removed, rearmBelow) switch
        {
            (null, _) => Contribute(write),
            (_, null) => Contribute(write, Write(removed)),
            (_, { } below) => Contribute(
                write, Write(removed), new StoreOperation.RearmWarning(state.Mailbox, below)),
        };
        if (!isPlaced && IsAtHome)
        {
            asker.Answer(MailboxProtocol.Removed.No);
        }
        else if (!isPlaced)
        {
            asker.Refuse(AskFailure.NotHere);
        }
        else if (removed is not null)
        {
            state.Apply(removed);
        }
    }

    /// <param name="asker">Is told <see cref="MailboxProtocol.Changed"/> after the commit.</param>
    /// <returns>False: not answered. There is no room for its keywords, and a new load may find some.</returns>
    public bool TryChange(MailboxProtocol.Change change, IActorRef asker, DateTimeOffset now)
    {
        if (change is { Value: MailboxChange.Put { From: null } copy, Bodies.IsEmpty: true }
            && copy.Messages.Length > parts.Options.MessagesPerCommit)
        {
            _copy = new LargeCopy(state, folders, parts.Options.MessagesPerCommit, copy, asker);
            return true;
        }

        var keywords = folders.Keywords;
        var decision = folders.Decide(change.Value, change.Bodies, now);
        if (decision.Operations.IsDefault)
        {
            folders.Undo(keywords);
            if (decision.Reply.Outcome == ChangeOutcome.LimitReached && _mayHaveFreedKeywords
                && keywords.Length >= FolderBook.KeywordsCheckedFrom)
            {
                return false;
            }

            if (decision.Reply.Outcome != ChangeOutcome.Conflict || !state.IsAnyLeaving)
            {
                asker.Answer(new MailboxProtocol.Changed(decision.Reply));
                return true;
            }

            // The asker cannot see a removal before its commit, and would ask the same again. An empty unit delays
            // the answer until then.
            decision = decision with { Operations = [] };
        }

        _mayHaveFreedKeywords |= change.Value is MailboxChange.Remove or MailboxChange.DeleteFolder
            or MailboxChange.SetFlags { Flags: { RemovesKeywords: true } or { KeywordsRemoved.IsEmpty: false } };
        var write = new PendingWrite(new CommitUnit(1), decision.Event, asker)
        {
            Reply = new MailboxProtocol.Changed(decision.Reply),
            Then = decision.Then,
            MayConflict = !decision.IsCertain,
        };
        if (Contribute(write, decision.Operations.AsSpan()))
        {
            if (decision.Event is not null)
            {
                state.Apply(decision.Event);
            }

            return true;
        }

        folders.Undo(keywords);
        decision.Undone?.Invoke();
        AnswerUnchanged(asker);
        return true;
    }

    /// <summary>
    /// Puts the notice into a mailbox that is nearly full. Not while a removal is under way: at its place in the lane
    /// the mailbox holds at least what it holds now, and the removal that makes room comes behind it.
    /// </summary>
    public void WarnIfDue(DateTimeOffset now)
    {
        if (IsHeld || IsCopying || state.IsAnyLeaving || !watch.IsDue(Octets))
        {
            return;
        }

        var (body, octets, traits) = watch.Write(Octets, now);
        var size = (uint)octets.Length;
        if (MailboxDecider.Decide(state, new MailboxCommand.Deliver(body, size, size, traits), now).Event
            is not { } added)
        {
            return;
        }

        if (Contribute(
            new PendingWrite(new CommitUnit(1), added, ActorRefs.Nobody) { IsNotice = true },
            new StoreOperation.InsertBody(body, octets, size, 0),
            Write(added),
            new StoreOperation.MarkWarned(state.Mailbox)))
        {
            state.Apply(added);
            watch.IsMarked = true;
        }
    }

    /// <summary>False: the state is in doubt. The store alone knows now, and no reply may be given from here.</summary>
    public bool TryEnd(CommitUnit unit, CommitOutcome outcome)
    {
        if (!_pending.TryEnd(unit, outcome))
        {
            // The unit belongs to an earlier instance or was given up: the load that followed has seen it.
            return true;
        }

        while (_pending.TryTake(out var write))
        {
            if (write.Outcome == CommitOutcome.Committed)
            {
                Publish(write);
            }
            else if (!TryAbandon(write))
            {
                write.InterruptReaders();
                return false;
            }

            write.Readers?.ForEach(reader => reader.Answer(new MailboxProtocol.Snapshot(state.Snapshot())));
        }

        return true;
    }

    /// <summary>Askers of what is still under way are told that nobody knows.</summary>
    public void GiveUp(AskFailure why)
    {
        _pending.GiveUp(why);
        if (_copy is { } copy && !_isCopyCommitting)
        {
            AnswerUnchanged(copy.Asker);
        }

        _copy = null;
    }

    private void AnswerUnchanged(IActorRef asker)
    {
        if (IsAtHome)
        {
            asker.Answer(MailboxProtocol.Changed.Not(isConflict: false));
        }
        else
        {
            asker.Refuse(AskFailure.NotHere);
        }
    }

    private void Publish(PendingWrite write)
    {
        switch (write.Event)
        {
            case MailboxEvent.MessageAdded added:
                folders.Publish(added);
                parts.Metrics.Added();
                break;
            case MailboxEvent.MessagesRemoved removed:
                parts.Metrics.Removed(removed.Numbers.Length);
                break;
        }

        if (write.Event is not null && IsInboxListed)
        {
            state.Publish(write.Event);
        }

        // Mirrors the store: this commit cleared the quota warning's mark if usage fell below the threshold.
        watch.IsMarked &= !(Octets < write.RearmBelow);
        if (write.IsNotice)
        {
            watch.Noticed();
        }

        write.Then?.Invoke();
        if (write.Event is not null)
        {
            // Before the asker, so that it finds its own change.
            parts.News.Tell(state.Mailbox, write.Event.ModSeq);
        }

        if (write.IsAnswered)
        {
            write.Asker.Answer(write.Reply);
        }
    }

    /// <summary>
    /// Clears the quota warning's mark after the limits were raised, so that the mailbox can be warned again.
    /// </summary>
    private void RearmWarning()
    {
        if (watch.IsStale(Octets))
        {
            var below = watch.RearmBelow!.Value;
            watch.IsMarked = !Contribute(
                new PendingWrite(new CommitUnit(1), null, ActorRefs.Nobody),
                new StoreOperation.RearmWarning(state.Mailbox, below));
        }
    }

    private bool Contribute(PendingWrite write, params ReadOnlySpan<StoreOperation> operations)
    {
        parts.Outstanding.Begin(state.Mailbox);
        Guard(write.Unit);
        if (!IsAtHome || !write.Unit.Contribute(parts.Committer, participant, operations))
        {
            parts.Outstanding.End(state.Mailbox);
            return false;
        }

        _pending.Add(write);
        return true;
    }

    /// <summary>
    /// False for what this mailbox may be wrong about: a row that was not as it thought, a store that failed. What
    /// another mailbox declined leaves a gap in the numbers and nothing else.
    /// </summary>
    private bool TryAbandon(PendingWrite write)
    {
        if (write.Event is not null)
        {
            state.Abandon(write.Event);
            parts.Metrics.Abandoned();
        }

        if (write.Outcome == CommitOutcome.StoreFailed && !IsAtHome)
        {
            // Nothing was written; the new home does it.
            write.Asker.Refuse(AskFailure.NotHere);
        }
        else
        {
            write.Asker.Answer(write.Reply is MailboxProtocol.Changed
                ? MailboxProtocol.Changed.Not(write.Outcome == CommitOutcome.Refused) : MailboxProtocol.Removed.No);
        }

        if (write is { Reply: MailboxProtocol.Changed, MayConflict: false })
        {
            // Keywords and UIDVALIDITY that it gave are in memory and not in the store.
            return false;
        }

        return (write.MayConflict && write.Outcome == CommitOutcome.Refused) || write.Outcome == CommitOutcome.LaneFull
            || (write.Outcome == CommitOutcome.Refused && write.Unit.IsRefused);
    }

    private void Guard(CommitUnit unit)
    {
        if (home.Epoch != 0)
        {
            unit.Guard(home);
        }
    }

    private StoreOperation Write(MailboxEvent @event) => @event switch
    {
        MailboxEvent.MessageAdded added => new StoreOperation.InsertMessage(
            state.Mailbox,
            added.Folder,
            added.Number,
            added.Uid,
            added.ModSeq,
            added.Body,
            added.Octets,
            added.WireOctets,
            added.InternalDate,
            added.Traits,
            added.Flags,
            added.ForeignUniqueId),
        MailboxEvent.MessagesRemoved removed =>
            new StoreOperation.DeleteMessages(state.Mailbox, removed.Folder, removed.Numbers, removed.ModSeq),
        _ => throw new UnreachableException(),
    };
}
