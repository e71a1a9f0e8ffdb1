using System.Diagnostics;
using System.Runtime.InteropServices;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes;
using MailCluster.Storage.ObjectStorage;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Collects write batches into column arrays for one transaction. A transaction writes all insertions before all
/// removals, so an operation that this would reorder goes into the next transaction: anything that follows a removal, a
/// folder change, a quota warning or a discard for the same mailbox or body.
/// </summary>
internal sealed class CommitBatch
{
    /// <summary>The numbers of a body's chunks stay below this limit, as on SQLite.</summary>
    private const int SequenceLimit = 1 << 16;

    /// <summary>The epoch under which each shard is written.</summary>
    private readonly Dictionary<ShardId, long> _guards = [];
    private readonly Dictionary<long, MailboxMark> _mailboxes = [];

    /// <summary>The index in the folder columns of each folder that gets messages.</summary>
    private readonly Dictionary<(long Mailbox, int Folder), int> _folders = [];

    /// <summary>The bodies that must be in the store already.</summary>
    private readonly HashSet<long> _existing = [];
    private readonly HashSet<(Incarnation Requester, int Slot)> _slots = [];

    /// <summary>For each body, the index of the write batch that stages, discards or completes its chunks.</summary>
    private readonly Dictionary<long, int> _stagedBy = [];
    private readonly List<CommitUnit> _units = [];
    private readonly UnitBodies _bodies = new();
    private readonly SpoolBatch _spool;
    private readonly InlineSealer _sealer;

    public CommitBatch(InlineSealer sealer)
    {
        _spool = new SpoolBatch(Columns);
        _sealer = sealer;
    }

    public CommitColumns Columns { get; } = new();

    /// <summary>The net number of rows that the batch adds to the spool.</summary>
    public long SpoolChange { get; private set; }

    /// <summary>The index of the write batch that is being added.</summary>
    private int CurrentUnit => _units.Count;

    /// <summary>
    /// Adds the write batch and returns null, or adds nothing and returns the reason. A rejected write batch belongs in
    /// the next transaction, unless this transaction is empty, in which case the write batch is invalid.
    /// </summary>
    public string? Add(CommitUnit unit)
    {
        var why = TryAdd(unit);
        if (why is null)
        {
            _units.Add(unit);
            return null;
        }

        // The columns may hold a part of the rejected write batch, so they are built again without it.
        CommitUnit[] before = [.. _units];
        Clear();
        foreach (var one in before)
        {
            _ = TryAdd(one);
            _units.Add(one);
        }

        return why;
    }

    public void Clear()
    {
        Columns.Clear();
        _guards.Clear();
        _mailboxes.Clear();
        _folders.Clear();
        _existing.Clear();
        _slots.Clear();
        _stagedBy.Clear();
        _spool.Clear();
        _units.Clear();
        SpoolChange = 0;
    }

    private string? TryAdd(CommitUnit unit)
    {
        foreach (var guard in unit.Guards)
        {
            if (!TryGuard(guard))
            {
                return "one shard is written under two different epochs";
            }
        }

        var operations = unit.Operations;
        _bodies.Read(operations);
        for (var index = 0; index < operations.Count; index++)
        {
            var refusal = operations[index] switch
            {
                StoreOperation.InsertMessage message => Insert(message),
                StoreOperation.InsertBody body => Insert(body),
                StoreOperation.InsertCopyBody copy => Insert(copy),
                StoreOperation.StageChunk chunk => Stage(chunk),
                StoreOperation.DiscardStaged discard => Discard(discard.Body.Value),
                StoreOperation.DeleteMessages delete => Delete(delete),
                StoreOperation.RecordImport import => Record(import),
                StoreOperation.RecordReceipt receipt => Record(receipt),
                StoreOperation.MarkWarned mark => MarkWarned(mark.Mailbox.Value),
                StoreOperation.RearmWarning rearm => Rearm(rearm),
                StoreOperation.RaiseOldest raise => Raise(raise),
                StoreOperation.InsertSpool spooled => Insert(spooled.Row),
                StoreOperation.TakeSpooled taken => Take(taken),
                StoreOperation.DeferSpooled deferred => _spool.Defer(deferred),
                StoreOperation.MarkSpooled marked => _spool.Mark(marked),
                StoreOperation.CountSent sent => _spool.Count(sent),
                StoreOperation.NoteTrouble or StoreOperation.ClearTrouble => AddWithoutClosing(operations[index]),
                StoreOperation.SetFlags set => AddAndClose(set, set.Mailbox.Value),
                StoreOperation.SetMoreKeywords set => AddAndClose(set, set.Mailbox.Value),
                StoreOperation.InsertFolder insert => AddAndClose(insert, insert.Mailbox.Value),
                StoreOperation.RenameFolder rename => AddAndClose(rename, rename.Mailbox.Value),
                StoreOperation.DescribeFolder describe => AddAndClose(describe, describe.Mailbox.Value),
                StoreOperation.DeleteFolder delete => AddAndClose(delete, delete.Mailbox.Value),
                StoreOperation.Subscribe change => AddAndClose(change, change.Mailbox.Value),
                StoreOperation.InsertKeyword keyword => AddAndClose(keyword, keyword.Mailbox.Value),
                StoreOperation.RaiseRecent raise => AddAndClose(raise, raise.Mailbox.Value),
                StoreOperation.SetUids uids => AddAndClose(uids, uids.Mailbox.Value),
                StoreOperation.ReserveUids reserve => AddAndClose(reserve, reserve.Mailbox.Value),
                StoreOperation.RenumberMessages renumber => AddAndClose(renumber, renumber.Mailbox.Value),
                StoreOperation.CorrectMessages correct => AddAndClose(correct, correct.Mailbox.Value),
                StoreOperation.ForgetImport forget => AddAndClose(forget, forget.Mailbox.Value),
                StoreOperation.HideCopy hide => AddAndClose(hide, hide.Mailbox.Value),
                StoreOperation.WriteCollections write => AddAndClose(write, write.Mailbox.Value),
                StoreOperation.EndCopy end => AddAndClose(end, end.Mailbox.Value),
                var other when PortableWrites.Includes(other) => AddWithoutClosing(other),
                _ => throw new UnreachableException(),
            };
            if (refusal is not null)
            {
                return refusal;
            }
        }

        return null;
    }

    private bool TryGuard(ShardEpoch guard)
    {
        if (_guards.TryGetValue(guard.Shard, out var epoch))
        {
            return epoch == guard.Epoch;
        }

        _guards.Add(guard.Shard, guard.Epoch);
        Columns.GuardCell.Add(guard.Shard.Cell);
        Columns.GuardShard.Add(guard.Shard.Number);
        Columns.GuardEpoch.Add(guard.Epoch);
        return true;
    }

    private string? Insert(StoreOperation.InsertBody body)
    {
        var staged = body.Octets - body.Head.Length;
        if (staged < 0 || (body.Chunks == 0 && staged != 0))
        {
            return "the size of a message body is not the sum of its chunks";
        }

        if (body.Chunks > 0)
        {
            if (!TryTouchStaged(body.Body.Value))
            {
                return "the chunks of a message body are staged or discarded earlier in the same transaction";
            }

            Columns.MadeLive.Add(body.Body.Value);
            Columns.MadeLiveChunks.Add(body.Chunks);
            Columns.MadeLiveOctets.Add(staged);
            Columns.MadeLiveHead.Add(body.Head);
        }
        else
        {
            var descriptor = _sealer.Seal(body);
            Columns.BodyId.Add(body.Body.Value);
            Columns.BodyOctets.Add(body.Octets);
            Columns.BodyChunks.Add(descriptor is null ? 0 : BodyRows.Sealed);
            Columns.BodyHead.Add(descriptor is null ? body.Head : descriptor);
        }

        if (!_bodies.IsReferenced(body.Body.Value))
        {
            Columns.Unreferenced.Add(body.Body.Value);
        }

        return null;
    }

    private string? Insert(StoreOperation.InsertCopyBody copy)
    {
        var body = copy.Body.Value;
        var source = copy.Source.Value;
        Columns.BodyId.Add(body);
        Columns.BodyOctets.Add(copy.Octets);
        Columns.BodyChunks.Add(0);
        Columns.BodyHead.Add(copy.Head);
        Columns.TailBody.Add(body);
        Columns.TailSource.Add(source);
        Columns.TailAdded.Add(copy.Added);
        if (!_bodies.IsReferenced(body))
        {
            Columns.Unreferenced.Add(body);
        }

        RequireUnlessAtHand(source);
        return null;
    }

    private string? Stage(StoreOperation.StageChunk chunk)
    {
        if (chunk.Octets.Length is 0 or > BodyLayout.ChunkOctets || chunk.Sequence is < 1 or >= SequenceLimit)
        {
            return "a staged chunk is out of range";
        }

        if (!FollowsLastChunk(chunk) && !TryTouchStaged(chunk.Body.Value))
        {
            return "a staged chunk does not follow the one before it";
        }

        Columns.StageBody.Add(chunk.Body.Value);
        Columns.StageSequence.Add(chunk.Sequence);
        Columns.StageLength.Add(chunk.Octets.Length);
        Columns.StageOctets.Add(chunk.Octets);
        return null;
    }

    /// <summary>Returns whether the same write batch has just staged the full chunk that precedes this one.</summary>
    private bool FollowsLastChunk(StoreOperation.StageChunk chunk)
    {
        var body = chunk.Body.Value;
        return Columns.StageBody.Count > 0
            && Columns.StageBody[^1] == body
            && _stagedBy[body] == CurrentUnit
            && Columns.StageSequence[^1] == chunk.Sequence - 1
            && Columns.StageLength[^1] == BodyLayout.ChunkOctets;
    }

    private string? Discard(long body)
    {
        if (!TryTouchStaged(body))
        {
            return "chunks are staged and discarded in the same transaction";
        }

        Columns.Discard.Add(body);
        return null;
    }

    /// <summary>Returns false if this batch already stages, discards or completes the chunks of this body.</summary>
    private bool TryTouchStaged(long body) => _stagedBy.TryAdd(body, CurrentUnit);

    private string? Insert(StoreOperation.InsertMessage message)
    {
        ref var mark = ref MarkOf(message.Mailbox.Value);
        var key = (message.Mailbox.Value, message.Folder.Value);
        var isKnown = _folders.TryGetValue(key, out var at);
        var number = message.Number.Value;
        var modSeq = message.ModSeq.Value;
        var isUidUsed = isKnown && message.Uid.Value < Columns.FolderUid[at];
        var isNumberUsed = number <= mark.Number;
        var isModSeqOutdated = modSeq < mark.ModSeq;
        if (mark.IsClosedBefore(CurrentUnit) || isNumberUsed || isModSeqOutdated || isUidUsed)
        {
            return "a message number, UID or MODSEQ has already been used";
        }

        var uidNext = message.Uid.Value + 1L;
        var date = message.InternalDate.ToUnixTimeMilliseconds();
        mark.Number = number;
        mark.ModSeq = modSeq;
        if (!isKnown)
        {
            at = Columns.FolderMailbox.Count;
            _folders.Add(key, at);
            AddFolder(message);
        }

        Columns.FolderNumber[at] = number;
        Columns.FolderUid[at] = uidNext;
        Columns.FolderModSeq[at] = modSeq;
        Columns.FolderOctets[at] += message.Octets;
        Columns.FolderOldest[at] = Math.Min(Columns.FolderOldest[at], date);
        AddMessage(message, date);
        if (message.ForeignUniqueId is { } foreign)
        {
            Columns.ForeignMailbox.Add(message.Mailbox.Value);
            Columns.ForeignId.Add(foreign);
            Columns.ForeignNumber.Add(ForeignUniqueId.AsNumber(foreign)?.Value);
        }

        RequireUnlessAtHand(message.Body.Value);
        return null;
    }

    private void AddFolder(StoreOperation.InsertMessage first)
    {
        Columns.FolderMailbox.Add(first.Mailbox.Value);
        Columns.FolderId.Add(first.Folder.Value);
        Columns.FolderFirstNumber.Add(first.Number.Value);
        Columns.FolderFirstUid.Add(first.Uid.Value);
        Columns.FolderFirstModSeq.Add(first.ModSeq.Value);
        Columns.FolderNumber.Add(0);
        Columns.FolderUid.Add(0);
        Columns.FolderModSeq.Add(0);
        Columns.FolderOctets.Add(0);
        Columns.FolderOldest.Add(long.MaxValue);
    }

    private void AddMessage(StoreOperation.InsertMessage message, long date)
    {
        Columns.MessageMailbox.Add(message.Mailbox.Value);
        Columns.MessageNumber.Add(message.Number.Value);
        Columns.MessageFolder.Add(message.Folder.Value);
        Columns.MessageUid.Add(message.Uid.Value);
        Columns.MessageModSeq.Add(message.ModSeq.Value);
        Columns.MessageBody.Add(message.Body.Value);
        Columns.MessageOctets.Add(message.Octets);
        Columns.MessageWireOctets.Add(message.WireOctets);
        Columns.MessageDate.Add(date);
        Columns.MessageTraits.Add((int)message.Traits);
        Columns.MessageFlags.Add((int)message.Flags);
        Columns.MessageForeign.Add(message.ForeignUniqueId);
        Columns.MessageKeywords.Add(message.Keywords);
    }

    /// <summary>The body needs no check if the write batch inserts it, or takes it from a spool row.</summary>
    private void RequireUnlessAtHand(long body)
    {
        if (!_bodies.IsInserted(body) && _bodies.TakenFromSpool != body)
        {
            Require(body);
        }
    }

    /// <summary>Makes the transaction fail if the body is not in the store.</summary>
    private void Require(long body)
    {
        if (_existing.Add(body))
        {
            Columns.Existing.Add(body);
        }
    }

    private string? Record(StoreOperation.RecordImport import)
    {
        if (MarkOf(import.Mailbox.Value).IsClosedBefore(CurrentUnit))
        {
            return "an import cannot follow a removal in one transaction";
        }

        Columns.ImportMailbox.Add(import.Mailbox.Value);
        Columns.ImportKey.Add(import.Key);
        Columns.ImportBody.Add(import.Link?.Body.Value);
        Columns.ImportNote.Add(import.Link?.Note);
        return null;
    }

    private string? Record(StoreOperation.RecordReceipt receipt)
    {
        if (!_slots.Add((receipt.Key.Requester, receipt.Key.Slot)))
        {
            return "a slot gets two receipts in one transaction";
        }

        Columns.ReceiptRequester.Add(receipt.Key.Requester.Value);
        Columns.ReceiptSlot.Add(receipt.Key.Slot);
        Columns.ReceiptSequence.Add(receipt.Key.Sequence);
        Columns.ReceiptReply.Add(receipt.Reply);
        return null;
    }

    private string? Delete(StoreOperation.DeleteMessages delete)
    {
        ref var mark = ref MarkOf(delete.Mailbox.Value);

        // One write batch may remove from several folders under one MODSEQ. The statement refuses a repeated folder.
        var modSeq = delete.ModSeq.Value;
        var isModSeqAllowed = mark.IsRemoving ? modSeq == mark.ModSeq : modSeq >= mark.ModSeq;
        if (!mark.TryClose(CurrentUnit) || !isModSeqAllowed)
        {
            return "the MODSEQ has already been used";
        }

        mark.ModSeq = delete.ModSeq.Value;
        mark.IsRemoving = true;
        foreach (var number in delete.Numbers)
        {
            Columns.DeleteMailbox.Add(delete.Mailbox.Value);
            Columns.DeleteFolder.Add(delete.Folder.Value);
            Columns.DeleteNumber.Add(number.Value);
            Columns.DeleteModSeq.Add(delete.ModSeq.Value);
        }

        Columns.RemovalMailbox.Add(delete.Mailbox.Value);
        Columns.RemovalFolder.Add(delete.Folder.Value);
        Columns.RemovalModSeq.Add(delete.ModSeq.Value);
        Columns.RemovalCount.Add(delete.Numbers.Length);
        if (delete.IsMove)
        {
            Columns.Others.Add(delete);
        }

        return null;
    }

    /// <summary>
    /// Adds an operation that is written after all inserts and removals. It therefore closes its mailbox: no later
    /// write batch in the transaction may change the mailbox's messages or folders.
    /// </summary>
    private string? AddAndClose(StoreOperation operation, long mailbox)
    {
        if (!MarkOf(mailbox).TryClose(CurrentUnit))
        {
            return "a folder change cannot follow a removal in one transaction";
        }

        Columns.Others.Add(operation);
        return null;
    }

    /// <summary>
    /// Adds an operation that fits into any transaction. It closes no mailbox for later write batches, even if it names
    /// one, as RecordSieveMarks and RecordLessons do.
    /// </summary>
    private string? AddWithoutClosing(StoreOperation operation)
    {
        Columns.Others.Add(operation);
        return null;
    }

    private string? MarkWarned(long mailbox)
    {
        if (!MarkOf(mailbox).TryClose(CurrentUnit))
        {
            return "a quota warning cannot follow a removal in one transaction";
        }

        Columns.Warned.Add(mailbox);
        return null;
    }

    private string? Rearm(StoreOperation.RearmWarning rearm)
    {
        if (!MarkOf(rearm.Mailbox.Value).TryClose(CurrentUnit))
        {
            return "a quota warning cannot follow a removal in one transaction";
        }

        Columns.RearmMailbox.Add(rearm.Mailbox.Value);
        Columns.RearmBelow.Add(rearm.Below);
        return null;
    }

    private string? Raise(StoreOperation.RaiseOldest raise)
    {
        if (!MarkOf(raise.Mailbox.Value).TryClose(CurrentUnit))
        {
            return "an update of the oldest date cannot follow a removal in one transaction";
        }

        Columns.RaiseMailbox.Add(raise.Mailbox.Value);
        Columns.RaiseFolder.Add(raise.Folder.Value);
        Columns.RaiseOldest.Add(raise.Oldest?.ToUnixTimeMilliseconds() ?? long.MaxValue);
        Columns.RaiseNumber.Add(raise.LastNumber.Value);
        return null;
    }

    private string? Insert(SpoolRow row)
    {
        if (!_bodies.IsInserted(row.Body.Value))
        {
            Require(row.Body.Value);
        }

        _spool.Insert(row);
        SpoolChange++;
        return null;
    }

    private string? Take(StoreOperation.TakeSpooled taken)
    {
        Columns.TakeId.Add(taken.Id.Value);
        Columns.TakeBody.Add(_bodies.TakenFromSpool);
        SpoolChange--;
        return null;
    }

    private ref MailboxMark MarkOf(long mailbox)
    {
        ref var mark = ref CollectionsMarshal.GetValueRefOrAddDefault(_mailboxes, mailbox, out var exists);
        if (!exists)
        {
            mark = new MailboxMark();
        }

        return ref mark;
    }
}
