using System.Diagnostics;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Storage.ObjectStorage;

namespace MailCluster.Storage.Sqlite;

/// <summary>Writes the operations of a write batch as rows, inside the caller's transaction.</summary>
internal sealed class UnitWriter(
    Database database, CounterCache counters, RemovedKeeping removed, TimeProvider time, InlineSealer sealer)
{
    private readonly UnitBodies _bodies = new();
    private readonly SpoolWriter _spool = new(database);
    private readonly OutboundWriter _outbound = new(database);
    private readonly FolderWriter _folders = new(database, counters, removed, time);
    private readonly Statement _insertBody =
        database.Get("INSERT INTO body (id, octets, chunks, head, object) VALUES (?, ?, ?, ?, ?)");
    private readonly Statement _insertTail =
        database.Get("INSERT INTO body_tail (body, source, added) VALUES (?, ?, ?)");
    private readonly Statement _findBody = database.Get("SELECT 1 FROM body WHERE id = ?");
    private readonly Statement _insertChunk = database.Get("INSERT INTO body_chunk (id, octets) VALUES (?, ?)");
    private readonly Statement _stage =
        database.Get("INSERT INTO staged (body, chunks, octets, since) VALUES (?, 1, ?, ?)");
    private readonly Statement _stageMore = database.Get("""
        UPDATE staged SET chunks = chunks + 1, octets = octets + ?, since = ?
        WHERE body = ? AND chunks = ? AND octets = ?
        """);

    private readonly Statement _unstage =
        database.Get("DELETE FROM staged WHERE body = ? RETURNING chunks, octets, sealed, object");
    private readonly Statement _dropChunks = database.Get("DELETE FROM body_chunk WHERE id BETWEEN ? AND ?");

    // Without OR FAIL, SQLite copies every page that the statement and its triggers change, to be able to undo this one
    // statement. That is not needed, because a failure rolls back the whole write batch.
    private readonly Statement _insertMessage = database.Get("""
        INSERT OR FAIL INTO message (mailbox, number, folder, uid, modseq, body, octets, wire_octets, internal_date,
            traits, flags, foreign_unique_id, keywords)
        VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)
        """);

    private readonly Statement _takeForeign = database.Get(
        "INSERT OR IGNORE INTO foreign_unique_id (mailbox, unique_id, number) VALUES (?, ?, ?)");

    private readonly Statement _recordImport = database.Get(
        "INSERT OR IGNORE INTO import_mark (mailbox, source, since, body, note) VALUES (?, ?, ?, nullif(?, 0), ?)");

    // A separate SELECT is cheaper than RETURNING in the next two statements, which needs a temporary table.
    private readonly Statement _findMessage = database.Get(
        "SELECT uid, body, octets FROM message WHERE mailbox = ? AND number = ? AND folder = ?");

    private readonly Statement _deleteMessage = database.Get(
        "DELETE FROM message WHERE mailbox = ? AND number = ? AND folder = ?");

    // A removed message that can still be restored keeps its row, under the negated id of its mailbox.
    private readonly Statement _hideMessage = database.Get("""
        UPDATE OR FAIL message SET mailbox = -mailbox, removed = ?4
        WHERE mailbox = ?1 AND number = ?2 AND folder = ?3
        """);

    private readonly Statement _insertTombstone = database.Get(
        "INSERT INTO tombstone (mailbox, modseq, folder, uid) VALUES (?, ?, ?, ?)");

    private readonly Statement _findReference = database.Get(
        "SELECT 1 FROM message WHERE body = ?1 UNION ALL SELECT 1 FROM spool WHERE body = ?1 LIMIT 1");

    private readonly Statement _findIndexed = database.Get("SELECT 1 FROM indexed_text WHERE body = ?1 LIMIT 1");

    private readonly Statement _unreferenced = database.Get(
        "INSERT OR REPLACE INTO unreferenced (body, since) VALUES (?, ?)");

    /// <summary>
    /// The net number of spool rows that the transaction has added. The caller resets it at the start.
    /// </summary>
    public long SpoolChange { get; set; }

    /// <summary>
    /// Returns null on success. Otherwise returns why the write batch is refused, and the caller must roll back.
    /// </summary>
    public string? Write(CommitUnit unit)
    {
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
                StoreOperation.SetFlags flags => _folders.SetFlags(flags),
                StoreOperation.SetMoreKeywords keywords => _folders.Set(keywords),
                StoreOperation.InsertFolder folder => _folders.Insert(folder),
                StoreOperation.RenameFolder rename => _folders.Rename(rename),
                StoreOperation.DeleteFolder delete => _folders.Delete(delete),
                StoreOperation.Subscribe subscribe => _folders.Subscribe(subscribe),
                StoreOperation.InsertKeyword keyword => _folders.Insert(keyword),
                StoreOperation.RaiseRecent raise => _folders.Raise(raise),
                StoreOperation.SetUids uids => _folders.Set(uids),
                StoreOperation.ReserveUids reserve => _folders.Reserve(reserve),
                StoreOperation.RenumberMessages renumber => _folders.Renumber(renumber),
                StoreOperation.CorrectMessages correct => _folders.Correct(correct),
                StoreOperation.ForgetImport forget => _folders.Forget(forget),
                StoreOperation.HideCopy hide => _folders.Hide(hide),
                StoreOperation.EndCopy end => _folders.End(end),
                StoreOperation.WriteCollections write => CollectionRowWriter.Write(database, counters, write),
                StoreOperation.RecordImport import => Record(import),
                StoreOperation.MarkWarned mark => Warn(mark.Mailbox, rearmBelow: null),
                StoreOperation.RearmWarning rearm => Warn(rearm.Mailbox, rearm.Below),
                StoreOperation.RaiseOldest raise => Raise(raise),
                StoreOperation.InsertSpool spooled => Insert(spooled.Row),
                StoreOperation.TakeSpooled taken => Take(taken),
                StoreOperation.DeferSpooled deferred => Defer(deferred),
                StoreOperation.MarkSpooled marked => _outbound.Mark(marked),
                StoreOperation.NoteTrouble noted => _outbound.Note(noted.Trouble),
                StoreOperation.ClearTrouble cleared => _outbound.Clear(cleared.Domain),
                StoreOperation.CountSent sent => _outbound.Count(sent),
                var other when PortableWrites.Includes(other) => RunPortable(other),
                _ => throw new UnreachableException(),
            };
            if (refusal is not null)
            {
                return refusal;
            }
        }

        return null;
    }

    private static bool HasRow(Statement statement, long key)
    {
        statement.Bind(1, key);
        var there = statement.Step();
        statement.Reset();
        return there;
    }

    private string? RunPortable(StoreOperation operation)
    {
        foreach (var (sql, values) in PortableWrites.StatementsOf(operation))
        {
            _ = SqliteSqlEngine.Completed(new SqliteQueries(database).RunAsync(sql, values));
        }

        return null;
    }

    private string? Insert(StoreOperation.InsertBody body)
    {
        StagedBody staged = default;
        byte[]? descriptor = null;
        if (body.Chunks == 0)
        {
            descriptor = sealer.Seal(body);
        }
        else if (body.Chunks > 0)
        {
            staged = Unstage(body.Body.Value);
            descriptor = staged.Descriptor;
            if (staged.Chunks != body.Chunks || !TryTakeObject(staged.ObjectName))
            {
                return "some staged chunks of a message body are missing";
            }
        }

        if (body.Head.Length + staged.Octets != body.Octets)
        {
            return "the size of a message body is not the sum of its chunks";
        }

        if (descriptor is null)
        {
            InsertBody(body.Body.Value, body.Octets, body.Chunks, body.Head.Span, staged.ObjectName);
        }
        else
        {
            // The row of a sealed body has the descriptor in place of the head.
            InsertBody(body.Body.Value, body.Octets, BodyRows.Sealed, descriptor, staged.ObjectName);
        }

        return null;
    }

    /// <summary>Deletes the record of a body's staged chunks and returns it. It is empty if there is none.</summary>
    private StagedBody Unstage(long body)
    {
        StagedBody staged = default;
        _unstage.Bind(1, body);
        if (_unstage.Step())
        {
            staged = new(
                Chunks: _unstage.Long(0),
                Octets: _unstage.Long(1),
                Descriptor: _unstage.IsNull(2) ? null : _unstage.Blob(2).ToArray(),
                ObjectName: _unstage.IsNull(3) ? null : _unstage.Text(3));
        }

        _unstage.Reset();
        return staged;
    }

    /// <summary>Returns false if the body has an object whose name was released; see LooseObjects.</summary>
    private bool TryTakeObject(string? name)
    {
        if (name is null)
        {
            return true;
        }

        var taken = SqliteSqlEngine.Completed(new SqliteQueries(database).RunAsync(LooseObjects.Take, name));
        return taken != 0;
    }

    private string? Insert(StoreOperation.InsertCopyBody copy)
    {
        if (!BodyExists(copy.Source.Value))
        {
            return "the body of a message is missing";
        }

        InsertBody(copy.Body.Value, copy.Octets, chunks: 0, copy.Head, name: null);
        _insertTail.Bind(1, copy.Body.Value);
        _insertTail.Bind(2, copy.Source.Value);
        _insertTail.Bind(3, copy.Added);
        _insertTail.Run();
        return null;
    }

    private bool BodyExists(long body) => _bodies.IsInserted(body) || HasRow(_findBody, body);

    private void InsertBody(long body, long octets, int chunks, ReadOnlySpan<byte> head, string? name)
    {
        _insertBody.Bind(1, body);
        _insertBody.Bind(2, octets);
        _insertBody.Bind(3, chunks);
        _insertBody.Bind(4, head);
        _insertBody.Bind(5, name);
        _insertBody.Run();
        if (!_bodies.IsReferenced(body))
        {
            Unreferenced(body);
        }
    }

    private string? Stage(StoreOperation.StageChunk chunk)
    {
        var now = time.GetUtcNow().ToUnixTimeMilliseconds();
        if (chunk.Octets.Length is 0 or > BodyLayout.ChunkOctets || chunk.Sequence is < 1 or >= 1 << ChunkIds.Shift)
        {
            return "a staged chunk is out of range";
        }

        if (chunk.Sequence == 1)
        {
            _stage.Bind(1, chunk.Body.Value);
            _stage.Bind(2, chunk.Octets.Length);
            _stage.Bind(3, now);
            _stage.Run();
        }
        else
        {
            // Only the last chunk may be partial, because readers find the chunk for an offset by division.
            _stageMore.Bind(1, chunk.Octets.Length);
            _stageMore.Bind(2, now);
            _stageMore.Bind(3, chunk.Body.Value);
            _stageMore.Bind(4, chunk.Sequence - 1);
            _stageMore.Bind(5, (chunk.Sequence - 1L) * BodyLayout.ChunkOctets);
            _stageMore.Run();
            if (database.Changes != 1)
            {
                return "a staged chunk does not follow the one before it";
            }
        }

        _insertChunk.Bind(1, (chunk.Body.Value << ChunkIds.Shift) + chunk.Sequence);
        _insertChunk.Bind(2, chunk.Octets.Span);
        _insertChunk.Run();
        return null;
    }

    // It is not an error to discard a body that was never staged, or to discard it twice.
    private string? Discard(long body)
    {
        _unstage.Bind(1, body);
        var there = _unstage.Step();
        _unstage.Reset();
        if (there)
        {
            _dropChunks.Bind(1, body << ChunkIds.Shift);
            _dropChunks.Bind(2, (body << ChunkIds.Shift) + (1 << ChunkIds.Shift) - 1);
            _dropChunks.Run();
        }

        return null;
    }

    private string? Insert(StoreOperation.InsertMessage message)
    {
        var mailbox = counters.Find(message.Mailbox.Value);
        if (mailbox?.Find(message.Folder.Value) is not { } folder)
        {
            return "the mailbox or folder for a new message does not exist";
        }

        if (message.Number.Value <= mailbox.LastNumber || message.Uid.Value < folder.UidNext
            || message.ModSeq.Value < mailbox.ModSeq)
        {
            return "a message number, UID or MODSEQ has already been used";
        }

        var body = message.Body.Value;
        if (!BodyExists(body))
        {
            return "the body of a message is missing";
        }

        if (message.ForeignUniqueId is { } foreign && !TryTake(mailbox.Mailbox, foreign))
        {
            return "an imported POP3 unique-id has already been used";
        }

        _insertMessage.Bind(1, mailbox.Mailbox);
        _insertMessage.Bind(2, message.Number.Value);
        _insertMessage.Bind(3, folder.Folder);
        _insertMessage.Bind(4, message.Uid.Value);
        _insertMessage.Bind(5, message.ModSeq.Value);
        _insertMessage.Bind(6, body);
        _insertMessage.Bind(7, message.Octets);
        _insertMessage.Bind(8, message.WireOctets);
        _insertMessage.Bind(9, message.InternalDate.ToUnixTimeMilliseconds());
        _insertMessage.Bind(10, (long)message.Traits);
        _insertMessage.Bind(11, (long)message.Flags);
        _insertMessage.Bind(12, message.ForeignUniqueId);
        _insertMessage.Bind(13, message.Keywords);
        _insertMessage.Run();
        mailbox.LastNumber = message.Number.Value;
        mailbox.ModSeq = message.ModSeq.Value;
        folder.LastNumber = message.Number.Value;
        folder.HighestModSeq = message.ModSeq.Value;
        folder.UidNext = message.Uid.Value + 1L;
        folder.Octets += message.Octets;
        folder.Oldest = Math.Min(folder.Oldest, message.InternalDate.ToUnixTimeMilliseconds());
        counters.Dirty(folder);
        return null;
    }

    private bool TryTake(long mailbox, string foreignUniqueId)
    {
        _takeForeign.Bind(1, mailbox);
        _takeForeign.Bind(2, foreignUniqueId);
        if (ForeignUniqueId.AsNumber(foreignUniqueId) is { } number)
        {
            _takeForeign.Bind(3, number.Value);
        }
        else
        {
            _takeForeign.BindNull(3);
        }

        _takeForeign.Run();
        return database.Changes == 1;
    }

    private string? Record(StoreOperation.RecordImport import)
    {
        _recordImport.Bind(1, import.Mailbox.Value);
        _recordImport.Bind(2, import.Key);
        _recordImport.Bind(3, time.GetUtcNow().ToUnixTimeMilliseconds());
        _recordImport.Bind(4, import.Link?.Body.Value ?? 0);
        _recordImport.Bind(5, import.Link?.Note);
        _recordImport.Run();
        return database.Changes == 1 ? null : "a message has already been imported";
    }

    private string? Delete(StoreOperation.DeleteMessages delete)
    {
        var mailbox = counters.Find(delete.Mailbox.Value);
        if (mailbox?.Find(delete.Folder.Value) is not { } folder)
        {
            return "the mailbox or folder for a removal does not exist";
        }

        if (delete.ModSeq.Value < mailbox.ModSeq)
        {
            return "the MODSEQ has already been used";
        }

        var isKept = removed.MessagesFor > TimeSpan.Zero && !delete.IsMove;
        var before = folder.Octets;
        foreach (var number in delete.Numbers)
        {
            if (TakeOut(mailbox.Mailbox, folder, number, isKept) is not var (uid, body))
            {
                return "a message to be removed does not exist";
            }

            _insertTombstone.Bind(1, mailbox.Mailbox);
            _insertTombstone.Bind(2, delete.ModSeq.Value);
            _insertTombstone.Bind(3, folder.Folder);
            _insertTombstone.Bind(4, uid);
            _insertTombstone.Run();

            // An indexed body is marked even if shared, so the sweeper removes it from this mailbox's index.
            if (!isKept && (!HasRow(_findReference, body) || HasRow(_findIndexed, body)))
            {
                Unreferenced(body);
            }
        }

        if (isKept)
        {
            RemovedRows.Count(database, mailbox.Mailbox, before - folder.Octets, removed.OctetsMax);
        }

        mailbox.Tombstones += delete.Numbers.Length;
        mailbox.ModSeq = delete.ModSeq.Value;
        folder.HighestModSeq = delete.ModSeq.Value;
        counters.Dirty(mailbox);
        counters.Dirty(folder);
        return null;
    }

    /// <summary>Deletes or hides one message. Returns null if it does not exist.</summary>
    private (long Uid, long Body)? TakeOut(long mailbox, FolderCounters folder, MessageNumber number, bool isKept)
    {
        _findMessage.Bind(1, mailbox);
        _findMessage.Bind(2, number.Value);
        _findMessage.Bind(3, folder.Folder);
        (long Uid, long Body)? found = null;
        if (_findMessage.Step())
        {
            found = (_findMessage.Long(0), _findMessage.Long(1));
            folder.Octets -= _findMessage.Long(2);
        }

        _findMessage.Reset();
        var take = isKept ? _hideMessage : _deleteMessage;
        take.Bind(1, mailbox);
        take.Bind(2, number.Value);
        take.Bind(3, folder.Folder);
        if (isKept)
        {
            take.Bind(4, time.GetUtcNow().ToUnixTimeMilliseconds());
        }

        take.Run();
        return found;
    }

    /// <param name="rearmBelow">
    /// Null marks the mailbox as warned about its quota. Otherwise the mark is cleared if the usage is below this size.
    /// </param>
    private string? Warn(MailboxId mailbox, long? rearmBelow)
    {
        if (counters.Find(mailbox.Value) is not { } found)
        {
            return "the mailbox for a quota warning does not exist";
        }

        var isWarned = true;
        if (rearmBelow is { } below)
        {
            isWarned = found.IsWarned && found.Octets() >= below;
        }

        if (found.IsWarned != isWarned)
        {
            found.IsWarned = isWarned;
            counters.Dirty(found);
        }

        return null;
    }

    // The operation is ignored if the mailbox has been removed.
    private string? Raise(StoreOperation.RaiseOldest raise)
    {
        var folder = counters.Find(raise.Mailbox.Value)?.Find(raise.Folder.Value);
        if (folder is not null && folder.LastNumber == raise.LastNumber.Value)
        {
            folder.Oldest = raise.Oldest?.ToUnixTimeMilliseconds() ?? long.MaxValue;
            counters.Dirty(folder);
        }

        return null;
    }

    private string? Insert(SpoolRow row)
    {
        if (!BodyExists(row.Body.Value))
        {
            return "the body of a spooled message is missing";
        }

        _spool.Insert(row);
        SpoolChange++;
        return null;
    }

    private string? Take(StoreOperation.TakeSpooled taken)
    {
        if (_spool.Take(taken.Id) is not { } body)
        {
            return "a message is no longer in the spool";
        }

        SpoolChange--;
        if (!_bodies.IsReferenced(body) && !HasRow(_findReference, body))
        {
            Unreferenced(body);
        }

        return null;
    }

    private string? Defer(StoreOperation.DeferSpooled deferred)
    {
        _spool.Defer(deferred);
        return null;
    }

    /// <summary>Marks a body that may have no reference. The sweeper checks that again, and deletes it.</summary>
    private void Unreferenced(long body)
    {
        _unreferenced.Bind(1, body);
        _unreferenced.Bind(2, time.GetUtcNow().ToUnixTimeMilliseconds());
        _unreferenced.Run();
    }

    /// <summary>A row of the table "staged", which counts the chunks that arrived before the body's commit.</summary>
    /// <param name="Descriptor">Null unless the body is sealed.</param>
    private readonly record struct StagedBody(long Chunks, long Octets, byte[]? Descriptor, string? ObjectName);
}
