using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Stores.Mailboxes;

namespace MailCluster.Storage.Sqlite;

/// <summary>
/// Writes the IMAP changes other than adding and removing messages. Each method returns null on success, or the reason
/// for the refusal.
/// </summary>
internal sealed class FolderWriter(Database database, CounterCache counters, RemovedKeeping removed, TimeProvider time)
{
    // ?4 and ?6 are the flags and keywords to remove, ?5 and ?7 those to add. Only a row that changes gets the MODSEQ.
    private readonly Statement _setFlags = database.Get("""
        UPDATE message SET flags = (flags & ~?4) | ?5, keywords = (keywords & ~?6) | ?7, modseq = ?8, changed = ?8
        WHERE mailbox = ?1 AND number = ?2 AND folder = ?3 AND modseq <= ?9
            AND ((flags & ~?4) | ?5 <> flags OR (keywords & ~?6) | ?7 <> keywords)
        """);

    public string? SetFlags(StoreOperation.SetFlags change)
    {
        var mailbox = counters.Find(change.Mailbox.Value);
        if (mailbox?.Find(change.Folder.Value) is not { } folder)
        {
            return "the mailbox or folder for a flag change does not exist";
        }

        if (change.ModSeq.Value < mailbox.ModSeq)
        {
            return "the MODSEQ has already been used";
        }

        foreach (var number in change.Numbers)
        {
            _setFlags.Bind(1, mailbox.Mailbox);
            _setFlags.Bind(2, number.Value);
            _setFlags.Bind(3, folder.Folder);
            _setFlags.Bind(4, (long)change.Removed);
            _setFlags.Bind(5, (long)change.Added);
            _setFlags.Bind(6, change.KeywordsRemoved);
            _setFlags.Bind(7, change.KeywordsAdded);
            _setFlags.Bind(8, change.ModSeq.Value);
            _setFlags.Bind(9, change.UnchangedSince?.Value ?? long.MaxValue);
            _setFlags.Run();
        }

        mailbox.ModSeq = change.ModSeq.Value;
        folder.HighestModSeq = change.ModSeq.Value;
        counters.Dirty(folder);
        return null;
    }

    /// <summary>SQLite has no operators for bit strings, so each message's keywords are read and written.</summary>
    public string? Set(StoreOperation.SetMoreKeywords change)
    {
        var read = database.Get("""
            SELECT coalesce(more_keywords, '') FROM message
            WHERE mailbox = ?1 AND number = ?2 AND folder = ?3 AND (modseq <= ?4 OR modseq = ?5)
            """);
        foreach (var number in change.Numbers)
        {
            read.Bind(1, change.Mailbox.Value);
            read.Bind(2, number.Value);
            read.Bind(3, change.Folder.Value);
            read.Bind(4, change.UnchangedSince?.Value ?? long.MaxValue);
            read.Bind(5, change.ModSeq.Value);
            var stored = read.Step() ? read.Text(0) : null;
            read.Reset();
            if (stored is null)
            {
                continue;
            }

            var before = new KeywordSet(0, stored is "" ? null : stored);
            var changed = before.Change(new(0, change.Removed), new(0, change.Added)).More ?? "";
            if (changed != stored)
            {
                Run(
                    """
                    UPDATE message SET more_keywords = nullif(?3, ''), modseq = ?4, changed = ?4
                    WHERE mailbox = ?1 AND number = ?2
                    """,
                    change.Mailbox.Value, number.Value, changed, change.ModSeq.Value);
            }
        }

        return null;
    }

    public string? Insert(StoreOperation.InsertFolder insert)
    {
        if (counters.Find(insert.Mailbox.Value) is not { } mailbox || mailbox.Find(insert.Folder.Value) is not null)
        {
            return "the folder already exists, or its mailbox does not exist";
        }

        Run(
            """
            INSERT INTO folder (mailbox, id, name, uidvalidity, highest_modseq, special_use)
            VALUES (?, ?, ?, ?, ?, nullif(?, ''))
            """,
            mailbox.Mailbox, (long)insert.Folder.Value, insert.Name, (long)insert.UidValidity.Value, mailbox.ModSeq,
            insert.SpecialUse ?? "");
        Run(
            """
            UPDATE mailbox SET next_folder = max(next_folder, ?2), next_uidvalidity = max(next_uidvalidity, ?3)
            WHERE id = ?1
            """,
            mailbox.Mailbox, insert.Folder.Value + 1L, insert.UidValidity.Value + 1L);
        mailbox.Add(new FolderCounters(mailbox, insert.Folder.Value)
        {
            UidNext = 1, HighestModSeq = mailbox.ModSeq, Oldest = long.MaxValue,
        });
        return null;
    }

    public string? Rename(StoreOperation.RenameFolder rename)
    {
        Run(MailboxSql.RenameFolder, rename.Mailbox.Value, (long)rename.Folder.Value, rename.Name);
        return database.Changes == 1 ? null : "the folder does not exist";
    }

    /// <summary>
    /// Deletes a folder. Its messages can be restored like other removed messages. Its tombstones are never read again.
    /// </summary>
    public string? Delete(StoreOperation.DeleteFolder delete)
    {
        var mailbox = counters.Find(delete.Mailbox.Value);
        if (mailbox?.Find(delete.Folder.Value) is not { } folder)
        {
            return "the folder does not exist";
        }

        var now = time.GetUtcNow().ToUnixTimeMilliseconds();
        if (removed.MessagesFor > TimeSpan.Zero)
        {
            Run(MailboxSql.HideMessages, mailbox.Mailbox, (long)folder.Folder, now);
            RemovedRows.Count(database, mailbox.Mailbox, folder.Octets, removed.OctetsMax);
        }
        else
        {
            Run(
                """
                INSERT OR REPLACE INTO unreferenced (body, since)
                SELECT DISTINCT body, ?3 FROM message WHERE mailbox = ?1 AND folder = ?2 AND removed IS NULL
                """,
                mailbox.Mailbox, (long)folder.Folder, now);
            Run(MailboxSql.DeleteMessages, mailbox.Mailbox, (long)folder.Folder);
        }

        // The folder's last message number and MODSEQ are preserved in the mailbox's row (invariant I4).
        counters.Dirty(mailbox);
        Run("DELETE FROM folder WHERE mailbox = ?1 AND id = ?2", mailbox.Mailbox, (long)folder.Folder);
        mailbox.Remove(folder);
        return null;
    }

    public string? Subscribe(StoreOperation.Subscribe change)
    {
        Run(change.IsSubscribed ? MailboxSql.Subscribe : MailboxSql.Unsubscribe, change.Mailbox.Value, change.Name);
        return null;
    }

    public string? Insert(StoreOperation.InsertKeyword keyword)
    {
        Run(KeywordSql.Insert(keyword), keyword.Mailbox.Value, (long)keyword.Bit, keyword.Name, keyword.Replaced ?? "");
        return database.Changes == 1 ? null : "the slot for a new keyword is already in use";
    }

    public string? Raise(StoreOperation.RaiseRecent raise)
    {
        Run(
            "UPDATE folder SET recent_from = max(recent_from, ?3) WHERE mailbox = ?1 AND id = ?2", raise.Mailbox.Value,
            (long)raise.Folder.Value, (long)raise.UidNext.Value);
        return null;
    }

    public string? Set(StoreOperation.SetUids uids)
    {
        if (counters.Find(uids.Mailbox.Value)?.Find(uids.Folder.Value) is not { } folder)
        {
            return "UIDs for a folder that does not exist";
        }

        Run(
            "UPDATE folder SET uidvalidity = ?3 WHERE mailbox = ?1 AND id = ?2", uids.Mailbox.Value,
            (long)uids.Folder.Value, (long)uids.UidValidity.Value);
        Run(
            "UPDATE mailbox SET next_uidvalidity = max(next_uidvalidity, ?2) WHERE id = ?1", uids.Mailbox.Value,
            uids.UidValidity.Value + 1L);
        folder.UidNext = Math.Max(folder.UidNext, uids.UidNext.Value);
        counters.Dirty(folder);
        return null;
    }

    public string? Reserve(StoreOperation.ReserveUids reserve)
    {
        Run(
            MailboxSql.ReserveUids, reserve.Mailbox.Value, (long)reserve.Folder.Value, (long)reserve.OwnUidsFrom.Value,
            reserve.IsUnopened ? 1L : 0L);
        return null;
    }

    public string? Renumber(StoreOperation.RenumberMessages change)
    {
        var mailbox = counters.Find(change.Mailbox.Value);
        if (mailbox?.Find(change.Folder.Value) is not { } folder || change.ModSeq.Value < mailbox.ModSeq)
        {
            return "the folder does not exist, or the MODSEQ has already been used";
        }

        Run(
            "UPDATE folder SET own_uids_from = own_uids_from WHERE mailbox = ?1 AND id = ?2 AND recent_from <= ?3",
            mailbox.Mailbox, (long)folder.Folder, change.RecentFromMax);
        if (database.Changes != 1)
        {
            return "a client has opened the folder";
        }

        if (change.Shift > 0)
        {
            Run(MailboxSql.ShiftUids, mailbox.Mailbox, (long)folder.Folder, (long)change.Shift);
        }

        foreach (var (number, newNumber, uid) in change.Messages)
        {
            Run(
                """
                UPDATE message SET number = ?4, uid = ?5,
                    foreign_unique_id = coalesce(foreign_unique_id, CAST(nullif(number, ?4) AS TEXT))
                WHERE mailbox = ?1 AND number = ?2 AND folder = ?3
                """,
                mailbox.Mailbox, number.Value, (long)folder.Folder, newNumber.Value, (long)uid.Value);
        }

        mailbox.LastNumber = Math.Max(mailbox.LastNumber, change.LastNumber);
        folder.LastNumber = Math.Max(folder.LastNumber, change.LastNumber);
        folder.UidNext = Math.Max(folder.UidNext, change.UidNext);
        folder.HighestModSeq = change.ModSeq.Value;
        mailbox.TombstoneFloor = change.ModSeq.Value;
        mailbox.ModSeq = change.ModSeq.Value;
        counters.Dirty(mailbox);
        counters.Dirty(folder);
        return null;
    }

    public string? Correct(StoreOperation.CorrectMessages change)
    {
        var mailbox = counters.Find(change.Mailbox.Value);
        if (mailbox?.Find(change.Folder.Value) is not { } folder || change.ModSeq.Value < mailbox.ModSeq)
        {
            return "the folder does not exist, or the MODSEQ has already been used";
        }

        foreach (var (number, date, uniqueId) in change.Messages)
        {
            Run(
                """
                UPDATE message SET internal_date = ?3, foreign_unique_id = coalesce(nullif(?4, ''), foreign_unique_id)
                WHERE mailbox = ?1 AND number = ?2
                """,
                mailbox.Mailbox, number.Value, date, uniqueId ?? "");
            Run(
                "UPDATE email_row SET received = ?3 WHERE mailbox = ?1 AND number = ?2 AND gone = 0 AND body > 0",
                mailbox.Mailbox, number.Value, date);
            if (uniqueId is not null)
            {
                Run(
                    "INSERT OR IGNORE INTO foreign_unique_id (mailbox, unique_id, number) VALUES (?, ?, nullif(?, 0))",
                    mailbox.Mailbox, uniqueId, ForeignUniqueId.AsNumber(uniqueId)?.Value ?? 0);
            }
        }

        folder.Oldest = Math.Min(folder.Oldest, change.Oldest);
        folder.HighestModSeq = change.ModSeq.Value;
        mailbox.TombstoneFloor = change.ModSeq.Value;
        mailbox.ModSeq = change.ModSeq.Value;
        counters.Dirty(mailbox);
        counters.Dirty(folder);
        return null;
    }

    public string? Forget(StoreOperation.ForgetImport forget)
    {
        Run(MailboxSql.ForgetImport, forget.Mailbox.Value, forget.Key);
        return null;
    }

    public string? Hide(StoreOperation.HideCopy hide)
    {
        // The statement copies the folder's row, which must include the earlier write batches of this transaction.
        counters.Flush();
        Run(UnfinishedCopySql.Hide, hide.Mailbox.Value, (long)hide.Folder.Value, (long)hide.UidEnd.Value);
        return null;
    }

    public string? End(StoreOperation.EndCopy end)
    {
        Run(UnfinishedCopySql.End, end.Mailbox.Value);
        return null;
    }

    private void Run(string sql, params ReadOnlySpan<object> values)
    {
        var statement = database.GetShared(sql);
        for (var i = 0; i < values.Length; i++)
        {
            if (values[i] is string text)
            {
                statement.Bind(i + 1, text);
            }
            else
            {
                statement.Bind(i + 1, (long)values[i]);
            }
        }

        statement.Run();
    }
}
