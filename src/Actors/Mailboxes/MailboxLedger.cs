using System.Diagnostics;
using Akka.Actor;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Mailboxes;

/// <summary>
/// The state of a loaded mailbox and its pending writes. It decides on requests, contributes to write batches and
/// applies their outcomes. It belongs to one actor instance, which discards it and reloads the mailbox whenever the
/// state may be wrong.
/// </summary>
/// <param name="ownership">
/// The shard epoch under which the mailbox was loaded. All writes use this epoch (invariant I3).
/// </param>
internal sealed class MailboxLedger(
    MailboxState state, FolderChanges folders, QuotaWatch watch, ShardEpoch ownership, MailboxDependencies dependencies,
    IDeliveryParticipant participant)
{
    private readonly PendingWrites _pending = new();
    private LatestWrites _latest = new(state.ModSeq, state.ModSeq, state.ModSeq, FolderVersion: 0);
    private Deliver? _held;
    private LargeCopy? _copy;
    private bool _isCopyCommitting;

    /// <summary>True if a full load may find unused keywords that this ledger does not know about.</summary>
    private bool _mayHaveFreedKeywords;

    public bool IsQuiet => _pending.IsEmpty && _copy is null;

    /// <summary>If false, requests that need the messages of INBOX must wait for a full load.</summary>
    public bool IsInboxListed => folders.IsInboxListed;

    /// <summary>True while a large COPY is running or being rolled back.</summary>
    public bool IsCopying => _copy is not null;

    public bool IsRollingBack => _copy is { IsRollback: true };

    /// <summary>
    /// True if a write is committed, and perhaps acknowledged, but cannot become visible until an earlier write has
    /// ended.
    /// </summary>
    public bool IsOutOfOrder => _pending.IsOutOfOrder;

    /// <summary>
    /// In a cluster, the node that requested a write may find it in the database and acknowledge it before this node
    /// learns of the commit. The snapshot therefore waits for such writes that are pending now (invariant I11).
    /// </summary>
    public void SendSnapshot(IActorRef reader)
    {
        if (ownership.Epoch != 0 && _pending.LastDeliveryOrChange() is { } write)
        {
            (write.Readers ??= []).Add(reader);
        }
        else
        {
            reader.Answer(new MailboxProtocol.Snapshot(state.Snapshot()));
        }
    }

    public MaildropTotals Totals() => new(state.Count, state.Octets);

    public long CollectionOctets { get; set; }

    /// <inheritdoc cref="FolderDecision.NeedsReload"/>
    public bool NeedsReload { get; private set; }

    /// <summary>The committed size of all folders and collections, in bytes.</summary>
    private long Octets => state.Octets + folders.OtherOctets + CollectionOctets;

    /// <summary>
    /// True while this mailbox has joined a delivery that is not in the commit queue yet. No other write may be queued
    /// before it.
    /// </summary>
    public bool IsHeld => _held is not null;

    /// <summary>
    /// Whether this node still owns the mailbox. Check it after counting a write as outstanding. A handoff first marks
    /// the shard as moving and then looks for outstanding writes, so at least one side sees the other.
    /// </summary>
    public bool IsOwnedHere => ownership.Epoch == 0
        || (dependencies.Owners.Find(ownership.Shard) is { Kind: HomeKind.Here } now && now.Epoch == ownership.Epoch);

    /// <summary>Picks up the unfinished work that the load has found.</summary>
    public void Begin(MailboxImage image)
    {
        _mayHaveFreedKeywords = image.IsBrief;
        CollectionOctets = image.CollectionOctets;
        if (image.UnfinishedCopy is { } unfinished)
        {
            _copy = new LargeCopy(state, folders, dependencies.Options.MessagesPerCommit, unfinished);
        }
    }

    /// <summary>Whether the message may go into the folder that a large COPY is writing to.</summary>
    public bool CollidesWithCopy(Deliver deliver) => _copy is { Folder: var target } && (target == FolderId.Inbox
        || deliver.Command.Filings?.ContainsKey(state.Mailbox) == true
        || (target == folders.Junk?.Id && (deliver.Command.Traits & MessageTraits.Junk) != 0));

    /// <summary>Queues the next commit of a large COPY, if one is due.</summary>
    /// <returns>False if the COPY has failed. The mailbox must then be reloaded to roll it back.</returns>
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
        var copies = deliver.Command.Filings?.GetValueOrDefault(state.Mailbox) ?? default;
        var decision = MailboxDecider.Decide(state, deliver.Command.For(state.Mailbox), now, folders.Junk);
        if (decision.Event is not MailboxEvent.MessageAdded added)
        {
            if (decision.Refusal == MailboxRefusal.UidsExhausted)
            {
                MailboxLog.UidsExhausted(dependencies.Log, state.Mailbox.Value);
            }

            deliver.TryGiveUp(decision.Refusal);
            return;
        }

        watch.Refresh();
        RearmWarning();
        dependencies.Outstanding.Begin(state.Mailbox, deliver.IsShared ? deliver : null);
        if (!IsOwnedHere)
        {
            dependencies.Outstanding.End(state.Mailbox, deliver.Unit);
            deliver.Refuse(AskFailure.NotHere, ActorRefs.Nobody);
            return;
        }

        Guard(deliver.Unit);
        var (join, write) = copies.IsDefault
            ? DeliveryJoins.Join(deliver, added, Write(added), state, folders, participant)
            : DeliveryJoins.JoinFiled(deliver, copies, state, folders, participant, dependencies.Metrics, now);
        if (write is null)
        {
            dependencies.Outstanding.End(state.Mailbox, deliver.Unit);
            return;
        }

        _pending.Add(write);
        if (join == DeliveryJoin.Held)
        {
            _held = deliver;
        }
        else
        {
            dependencies.Outstanding.Release(state.Mailbox, deliver);
        }

        deliver.Continue(join);
    }

    /// <summary>
    /// Releases the hold if this write batch is the held delivery. Returns true if stashed requests may continue.
    /// </summary>
    public bool TryRelease(CommitUnit unit)
    {
        if (!ReferenceEquals(_held?.Unit, unit))
        {
            return false;
        }

        _held = null;
        return true;
    }

    /// <param name="asker">Receives <see cref="MailboxProtocol.Removed"/> after the commit.</param>
    public void Remove(MailboxCommand.Remove remove, IActorRef asker, DateTimeOffset now)
    {
        var removed = MailboxDecider.Decide(state, remove, now).Event;
        if (removed is null && _pending.IsEmpty)
        {
            asker.Answer(MailboxProtocol.Removed.Yes);
            return;
        }

        _mayHaveFreedKeywords = true;

        // If nothing is left to remove, an earlier removal may still be pending. An empty write batch ends after it.
        var rearmBelow = removed is null ? null : watch.RearmBelow;
        var write = new PendingWrite(new CommitUnit(1), removed, asker) { RearmBelow = rearmBelow };
        var isPlaced = (removed, rearmBelow) switch
        {
            (null, _) => Contribute(write),
            (_, null) => Contribute(write, Write(removed)),
            (_, { } below) => Contribute(
                write, Write(removed), new StoreOperation.RearmWarning(state.Mailbox, below)),
        };
        if (!isPlaced && IsOwnedHere)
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

    /// <param name="asker">Receives <see cref="MailboxProtocol.Changed"/> after the commit.</param>
    /// <returns>
    /// False if no reply was sent because the keyword limit is reached and a reload may find unused keywords.
    /// </returns>
    public bool TryChange(MailboxProtocol.Change change, IActorRef asker, DateTimeOffset now)
    {
        if (change is { Value: MailboxChange.Put { From: null } copy, Bodies.IsEmpty: true }
            && copy.Messages.Length > dependencies.Options.MessagesPerCommit)
        {
            _copy =
                new LargeCopy(state, folders, dependencies.Options.MessagesPerCommit, copy, asker) { Key = change.Key };
            return true;
        }

        _latest = _latest.Begin(now);
        var isStale = change.Value is MailboxChange.Batch { Condition: { } condition }
            && (_latest.Violate(condition) || _pending.Violate(condition));
        if (!isStale && change.Value is MailboxChange.Batch { Changes.IsEmpty: true })
        {
            dependencies.Notifications.Notify(state.Mailbox, _latest.Any);
            asker.Answer(new MailboxProtocol.Changed(new(ChangeOutcome.Done)));
            return true;
        }

        // The store would refuse a repeated creation, and with it the transaction that other mailboxes share.
        var conflicts = isStale || _pending.AlreadyCreate(change.Value);
        var keywords = folders.Keywords;
        var decision = conflicts ? new(new(ChangeOutcome.Conflict) { FolderVersion = _latest.FolderVersion })
            : folders.Decide(change.Value, change.Bodies, now).WithReceipt(change.Key);
        if (decision.Operations.IsDefault)
        {
            folders.Undo(keywords);
            if (decision.Reply.Outcome == ChangeOutcome.LimitReached && _mayHaveFreedKeywords
                && keywords.Length >= FolderBook.KeywordsCheckedFrom)
            {
                return false;
            }

            if (decision.Reply.Outcome != ChangeOutcome.Conflict || _pending.IsEmpty)
            {
                asker.Answer(new MailboxProtocol.Changed(decision.Reply));
                return true;
            }

            // The caller reads the store, so it may not see a pending removal yet, or already see a pending message or
            // folder. It would use up its attempts during one slow commit. An empty write batch delays the reply.
            decision = decision with { Operations = [] };
        }

        if (!TryQueue(change.Value, decision, asker))
        {
            folders.Undo(keywords);
            decision.Undone?.Invoke();
            AnswerUnchanged(asker);
        }

        return true;
    }

    /// <summary>
    /// Delivers the quota warning if the mailbox is nearly full. It waits while a removal is pending. This ensures that
    /// the mailbox is at least this full when the warning commits, and that any removal that frees space commits after
    /// it.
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
            new StoreOperation.MarkWarned(state.Mailbox),
            watch.EventOf(now)))
        {
            state.Apply(added);
            watch.IsMarked = true;
        }
    }

    /// <summary>
    /// Applies the outcome of a write batch. Returns false if the state may now be wrong; no further reply may then be
    /// based on it.
    /// </summary>
    public bool TryEnd(CommitUnit unit, CommitOutcome outcome)
    {
        if (!_pending.TryEnd(unit, outcome))
        {
            // The write batch is from an earlier actor or was abandoned. The later load already includes it.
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

    /// <summary>Fails all pending requests, whose outcome is unknown.</summary>
    public void GiveUp(AskFailure why)
    {
        _pending.GiveUp(why);
        if (_copy is { } copy && !_isCopyCommitting)
        {
            AnswerUnchanged(copy.Asker);
        }

        _copy = null;
    }

    /// <summary>Decides whether a loaded mailbox handles a request now or later.</summary>
    /// <param name="waitsForQuiet">
    /// True if a load is due as soon as the pending writes have ended, so new writes must wait.
    /// </param>
    /// <returns>False if the request needs a full load. It is then neither answered nor stashed.</returns>
    public bool TryHandle(
        MailboxProtocol.IRequest request, IActorRef asker, bool waitsForQuiet,
        MailboxStash stash, DateTimeOffset now)
    {
        watch.RefreshIfOld(now);
        switch (request)
        {
            case Deliver deliver when waitsForQuiet || CollidesWithCopy(deliver):
            case MailboxProtocol.Remove or MailboxProtocol.Change when waitsForQuiet || IsCopying:
            case CollectionProtocol.Commit when waitsForQuiet || IsHeld:
                stash.Defer(request, asker);
                break;
            case MailboxProtocol.TakeSnapshot or MailboxProtocol.Remove or MailboxProtocol.Show
                when !IsInboxListed:
                return false;
            case Mailboxes.Deliver or MailboxProtocol.Remove or MailboxProtocol.Change when IsHeld:
            case MailboxProtocol.TakeSnapshot when IsOutOfOrder:
                stash.StashOrRefuse(request, asker);
                break;
            case Deliver deliver:
                Deliver(deliver, now);
                break;
            case MailboxProtocol.Prepare:
                asker.Answer(new MailboxProtocol.Prepared(MailboxReadiness.Ready));
                break;
            case MailboxProtocol.TakeSnapshot:
                SendSnapshot(asker);
                break;
            case MailboxProtocol.Remove remove:
                Remove(remove.Command, asker, now);
                break;
            case MailboxProtocol.Change change:
                return TryChange(change, asker, now);
            case CollectionProtocol.Commit commit:
                commit.Place(this);
                break;
            case MailboxProtocol.Show:
                asker.Answer(new MailboxProtocol.Totals(Totals()));
                break;
        }

        return true;
    }

    /// <summary>Returns false if the commit queue is full, or if this node no longer owns the mailbox.</summary>
    private bool TryQueue(MailboxChange change, FolderDecision decision, IActorRef asker)
    {
        _mayHaveFreedKeywords |= change is MailboxChange.Remove or MailboxChange.DeleteFolder or MailboxChange.Batch
            or MailboxChange.SetFlags { Flags: { RemovesKeywords: true } or { KeywordsRemoved.IsEmpty: false } };
        var write = new PendingWrite(new CommitUnit(1), decision.Event, asker)
        {
            Reply = new MailboxProtocol.Changed(decision.Reply),
            Then = decision.Then,
            MayConflict = !decision.IsCertain,
            Creation = decision.Operations.IsEmpty ? null : change as MailboxChange.CreateFolders,
            Impact = decision.Operations.IsEmpty ? default : LatestWrites.ImpactOf(change),
        };
        if (!Contribute(write, decision.Operations.AsSpan()))
        {
            return false;
        }

        if (decision.Event is not null)
        {
            state.Apply(decision.Event);
        }

        _latest = _latest.Queued(write);
        NeedsReload |= decision.NeedsReload;
        return true;
    }

    private void AnswerUnchanged(IActorRef asker)
    {
        if (IsOwnedHere)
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
                dependencies.Metrics.Added();
                break;
            case MailboxEvent.MessagesRemoved removed:
                dependencies.Metrics.Removed(removed.Numbers.Length);
                break;
        }

        if (write.Event is not null && IsInboxListed)
        {
            state.Publish(write.Event);
        }

        // Mirror the store: this commit cleared the quota warning's mark if usage fell below the threshold.
        watch.IsMarked &= !(Octets < write.RearmBelow);
        if (write.IsNotice)
        {
            watch.Noticed();
        }

        write.Then?.Invoke();
        if (write.Event is not null)
        {
            // Notify the listeners before replying, so that the caller sees its own change.
            dependencies.Notifications.Notify(state.Mailbox, write.Event.ModSeq);
            _latest = _latest.Committed(write.Event.ModSeq, write.Impact);
        }
        else if (write.Impact != WriteImpact.Delivery)
        {
            // A change of folders may have no MODSEQ, but those who watch the whole mailbox must learn of it.
            dependencies.Notifications.Notify(state.Mailbox, _latest.Any);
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

    public bool Contribute(PendingWrite write, params ReadOnlySpan<StoreOperation> operations)
    {
        dependencies.Outstanding.Begin(state.Mailbox);
        Guard(write.Unit);
        if (!IsOwnedHere || !write.Unit.Contribute(dependencies.Committer, participant, operations))
        {
            dependencies.Outstanding.End(state.Mailbox);
            return false;
        }

        _pending.Add(write);
        return true;
    }

    /// <summary>
    /// Reverts a failed write. Returns false if the state may now be wrong, because a row was not as expected or the
    /// store failed. A delivery that another mailbox declined only leaves a gap in the ids.
    /// </summary>
    private bool TryAbandon(PendingWrite write)
    {
        if (write.Event is not null)
        {
            state.Abandon(write.Event);
            dependencies.Metrics.Abandoned();
        }

        if (write.Outcome == CommitOutcome.StoreFailed && !IsOwnedHere)
        {
            // Nothing was written. The caller retries at the new owner.
            write.Asker.Refuse(AskFailure.NotHere);
        }
        else
        {
            write.Asker.Answer(write.Reply is MailboxProtocol.Changed
                ? MailboxProtocol.Changed.Not(write.Outcome == CommitOutcome.Refused) : MailboxProtocol.Removed.No);
        }

        if (write is { Reply: MailboxProtocol.Changed, MayConflict: false })
        {
            // The keywords and UIDVALIDITY that the write assigned are in memory but not in the store.
            return false;
        }

        return (write.MayConflict && write.Outcome == CommitOutcome.Refused) || write.Outcome == CommitOutcome.LaneFull
            || (write.Outcome == CommitOutcome.Refused && write.Unit.IsRefused);
    }

    private void Guard(CommitUnit unit)
    {
        if (ownership.Epoch != 0)
        {
            unit.Guard(ownership);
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
