using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Stores.Calendars;
using MailCluster.Storage.Stores.Mailboxes;
using static MailCluster.Storage.Postgres.PostgresErrors;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// SQL for the IMAP changes other than adding and removing messages. Most statements are rare, so they are not
/// prepared. They check their preconditions by counting rows, as in <see cref="CommitSql"/>.
/// </summary>
internal static class FolderSql
{
    public const string FolderExists = "the folder already exists";

    // $5 and $7 are the flags and keywords to remove, $6 and $8 those to add. Only rows that change get the MODSEQ $3.
    public const string SetFlags = $"""
        WITH f AS (
            UPDATE folder SET highest_modseq = $3 WHERE mailbox = $1 AND id = $2 AND highest_modseq <= $3 RETURNING 1),
        c AS (
            UPDATE message SET flags = (flags & ~$5::int) | $6::int, keywords = (keywords & ~$7::bigint) | $8::bigint,
                modseq = $3, changed = $3
            WHERE mailbox = $1 AND number = ANY ($4) AND folder = $2 AND modseq <= $9
                AND ((flags & ~$5::int) | $6::int <> flags OR (keywords & ~$7::bigint) | $8::bigint <> keywords))
        SELECT CASE WHEN count(*) <> 1 THEN refuse(
            '{RowsDiffer}', 'the folder for a flag change does not exist, or the MODSEQ has already been used')
        END FROM f
        """;

    private const string Insert = $"""
        WITH m AS (
            UPDATE mailbox
            SET next_folder = greatest(next_folder, $2 + 1), next_uidvalidity = greatest(next_uidvalidity, $4 + 1)
            WHERE id = $1 RETURNING modseq),
        f AS (
            INSERT INTO folder (mailbox, id, name, uidvalidity, highest_modseq, special_use)
            SELECT $1, $2, $3, $4, modseq, nullif($5, '') FROM m ON CONFLICT DO NOTHING RETURNING 1)
        SELECT CASE WHEN count(*) <> 1 THEN refuse('{RowsDiffer}', '{FolderExists}') END FROM f
        """;

    private const string Rename = $"""
        WITH r AS (
            UPDATE folder f SET name = u.name
            FROM (SELECT unnest($1::bigint[]) AS mailbox, unnest($2::int[]) AS id, unnest($3::text[]) AS name) u
            WHERE f.mailbox = u.mailbox AND f.id = u.id RETURNING 1)
        SELECT CASE WHEN count(*) <> cardinality($1) THEN refuse('{RowsDiffer}', 'the folder does not exist') END FROM r
        """;

    // The folder's last message number and MODSEQ are preserved in the mailbox's row (invariant I4).
    private const string Delete = $"""
        WITH f AS (DELETE FROM folder WHERE mailbox = $1 AND id = $2 RETURNING last_number, highest_modseq),
        m AS (
            UPDATE mailbox
            SET last_number = greatest(mailbox.last_number, f.last_number), modseq = greatest(modseq, f.highest_modseq)
            FROM f WHERE id = $1 RETURNING 1)
        SELECT CASE WHEN count(*) <> 1 THEN refuse('{RowsDiffer}', 'the folder does not exist') END FROM m
        """;

    private const string HideAll = $"""
        WITH g AS ({MailboxSql.HideMessages} RETURNING octets)
        UPDATE mailbox SET removed_octets = removed_octets + (SELECT coalesce(sum(octets), 0) FROM g)::bigint
        WHERE id = $1
        """;

    private const string DeleteAll = $"""
        WITH g AS ({MailboxSql.DeleteMessages} RETURNING body)
        INSERT INTO unreferenced (body, since) SELECT body, $3 FROM g GROUP BY body ORDER BY body
        ON CONFLICT (body) DO UPDATE SET since = EXCLUDED.since
        """;

    private const string CheckKeyword = $"""
        SELECT CASE WHEN count(*) <> 1
            THEN refuse('{RowsDiffer}', 'the slot for a new keyword is already in use') END FROM k
        """;

    // A cast to bit(n) pads on the right. The binary form of a bit string is its length in four bytes, then its bits.
    private static readonly string ChangedMoreKeywords = $"""
        nullif(rtrim(encode(substring(
            bit_send(({Bits("coalesce(more_keywords, '')")} & ~{Bits("$5")}) | {Bits("$6")})
            FROM 5), 'hex'), '0'), '')
        """;

    private static readonly string SetMoreKeywords = $"""
        UPDATE message SET more_keywords = {ChangedMoreKeywords}, modseq = $3, changed = $3
        WHERE mailbox = $1 AND number = ANY ($4) AND folder = $2 AND (modseq <= $7 OR modseq = $3)
            AND more_keywords IS DISTINCT FROM {ChangedMoreKeywords}
        """;

    public const string RaiseRecent =
        "UPDATE folder SET recent_from = greatest(recent_from, $3) WHERE mailbox = $1 AND id = $2";

    private const string SetUids = $"""
        WITH f AS (
            UPDATE folder SET uidvalidity = $3, uid_next = greatest(uid_next, $4)
            WHERE mailbox = $1 AND id = $2 RETURNING 1),
        m AS (UPDATE mailbox SET next_uidvalidity = greatest(next_uidvalidity, $3 + 1) WHERE id = $1)
        SELECT CASE WHEN count(*) <> 1 THEN refuse('{RowsDiffer}', 'the folder does not exist') END FROM f
        """;

    private const string BeginRenumbering = $"""
        WITH f AS (
            UPDATE folder
            SET highest_modseq = $3, last_number = greatest(last_number, $5), uid_next = greatest(uid_next, $6)
            WHERE mailbox = $1 AND id = $2 AND highest_modseq <= $3 AND recent_from <= $4 RETURNING 1),
        m AS (UPDATE mailbox SET tombstone_floor = $3 WHERE id = $1)
        SELECT CASE WHEN count(*) <> 1
            THEN refuse('{RowsDiffer}', 'the folder does not exist, or a client has opened it') END FROM f
        """;

    private const string Renumber = """
        UPDATE message m SET number = u.new_number, uid = u.uid,
            foreign_unique_id = coalesce(m.foreign_unique_id, nullif(m.number, u.new_number)::text)
        FROM (SELECT unnest($3::bigint[]) AS number, unnest($4::bigint[]) AS new_number, unnest($5::bigint[]) AS uid) u
        WHERE m.mailbox = $1 AND m.number = u.number AND m.folder = $2
        """;

    private const string BeginCorrecting = $"""
        WITH f AS (UPDATE folder SET highest_modseq = $3, oldest = least(oldest, $4)
            WHERE mailbox = $1 AND id = $2 AND highest_modseq <= $3 RETURNING 1),
        m AS (UPDATE mailbox SET tombstone_floor = $3 WHERE id = $1)
        SELECT CASE WHEN count(*) <> 1
            THEN refuse('{RowsDiffer}', 'the folder does not exist, or the MODSEQ has already been used') END FROM f
        """;

    private const string Correct = """
        WITH u AS (SELECT unnest($2::bigint[]) AS number, unnest($3::bigint[]) AS received,
            unnest($4::text[]) AS unique_id, unnest($5::bigint[]) AS alike),
        taken AS (INSERT INTO foreign_unique_id (mailbox, unique_id, number)
            SELECT $1, unique_id, nullif(alike, 0) FROM u WHERE unique_id <> '' ON CONFLICT DO NOTHING),
        indexed AS (UPDATE email_row e SET received = u.received FROM u
            WHERE e.mailbox = $1 AND e.number = u.number AND e.gone = 0 AND e.body > 0)
        UPDATE message m SET internal_date = u.received,
            foreign_unique_id = coalesce(nullif(u.unique_id, ''), m.foreign_unique_id)
        FROM u WHERE m.mailbox = $1 AND m.number = u.number
        """;

    // A moved message lives on in another folder, so it must not be restorable here.
    private const string ForgetMoved = "DELETE FROM message WHERE mailbox = -$1 AND number = ANY ($2)";

    private const string BeginCollections = $"""
        WITH m AS ({CollectionSql.Begin} RETURNING 1)
        SELECT CASE WHEN count(*) <> 1 THEN refuse('{RowsDiffer}', '{CollectionSql.Conflict}') END FROM m
        """;

    /// <summary>Consecutive renames share one statement, because a RENAME may move thousands of folders.</summary>
    public static IEnumerable<(string Sql, object[] Values)> Of(
        IReadOnlyList<StoreOperation> operations, bool isKept, Func<long> now)
    {
        var renames = new List<StoreOperation.RenameFolder>();
        for (var index = 0; index < operations.Count; index++)
        {
            if (operations[index] is not StoreOperation.RenameFolder rename)
            {
                foreach (var statement in StatementsOf(operations[index], isKept, now))
                {
                    yield return statement;
                }

                continue;
            }

            renames.Add(rename);
            var isLastRename = operations.ElementAtOrDefault(index + 1) is not StoreOperation.RenameFolder;
            if (isLastRename)
            {
                yield return (Rename,
                [
                    renames.Select(static each => each.Mailbox.Value).ToArray(),
                    renames.Select(static each => each.Folder.Value).ToArray(),
                    renames.Select(static each => each.Name).ToArray(),
                ]);
                renames.Clear();
            }
        }
    }

    private static IEnumerable<(string Sql, object[] Values)> StatementsOf(
        StoreOperation operation, bool isKept, Func<long> now)
    {
        if (operation is StoreOperation.WriteCollections write)
        {
            return CollectionSql.Of(write).Prepend((BeginCollections, CollectionSql.BeginValues(write)));
        }

        return Of(operation, isKept, now).Concat(OfImport(operation));
    }

    private static IEnumerable<(string Sql, object[] Values)> Of(
        StoreOperation operation, bool isKept, Func<long> now)
    {
        switch (operation)
        {
            case StoreOperation.SetFlags set:
                yield return (SetFlags,
                [
                    set.Mailbox.Value, set.Folder.Value, set.ModSeq.Value,
                    set.Numbers.Select(static number => number.Value).ToArray(), (int)set.Removed, (int)set.Added,
                    set.KeywordsRemoved, set.KeywordsAdded, set.UnchangedSince?.Value ?? long.MaxValue,
                ]);
                break;
            case StoreOperation.SetMoreKeywords set:
                yield return (SetMoreKeywords,
                [
                    set.Mailbox.Value, set.Folder.Value, set.ModSeq.Value,
                    set.Numbers.Select(static number => number.Value).ToArray(), set.Removed ?? "", set.Added ?? "",
                    set.UnchangedSince?.Value ?? long.MaxValue,
                ]);
                break;
            case StoreOperation.InsertFolder insert:
                yield return (Insert,
                [
                    insert.Mailbox.Value, insert.Folder.Value, insert.Name, (long)insert.UidValidity.Value,
                    insert.SpecialUse ?? "",
                ]);
                break;
            case StoreOperation.DeleteFolder delete:
                yield return (isKept ? HideAll : DeleteAll, [delete.Mailbox.Value, delete.Folder.Value, now()]);
                yield return (Delete, [delete.Mailbox.Value, delete.Folder.Value]);
                break;
            case StoreOperation.Subscribe change:
                yield return (change.IsSubscribed ? MailboxSql.Subscribe : MailboxSql.Unsubscribe,
                    [change.Mailbox.Value, change.Name]);
                break;
            case StoreOperation.InsertKeyword keyword:
                yield return ($"WITH k AS ({KeywordSql.Insert(keyword)} RETURNING 1) {CheckKeyword}",
                    [keyword.Mailbox.Value, keyword.Bit, keyword.Name, keyword.Replaced ?? ""]);
                break;
            case StoreOperation.RaiseRecent raise:
                yield return (RaiseRecent, [raise.Mailbox.Value, raise.Folder.Value, (long)raise.UidNext.Value]);
                break;
            case StoreOperation.SetUids uids:
                yield return (SetUids,
                [
                    uids.Mailbox.Value, uids.Folder.Value, (long)uids.UidValidity.Value, (long)uids.UidNext.Value,
                ]);
                break;
            case StoreOperation.HideCopy hide:
                yield return (UnfinishedCopySql.Hide, [hide.Mailbox.Value, hide.Folder.Value, (long)hide.UidEnd.Value]);
                break;
            case StoreOperation.EndCopy end:
                yield return (UnfinishedCopySql.End, [end.Mailbox.Value]);
                break;
            case StoreOperation.DeleteMessages { IsMove: true } moved when isKept:
                yield return (ForgetMoved,
                    [moved.Mailbox.Value, moved.Numbers.Select(static number => number.Value).ToArray()]);
                break;
        }
    }

    private static IEnumerable<(string Sql, object[] Values)> OfImport(StoreOperation operation)
    {
        switch (operation)
        {
            case StoreOperation.ForgetImport forget:
                yield return (MailboxSql.ForgetImport, [forget.Mailbox.Value, forget.Key]);
                break;
            case StoreOperation.ReserveUids reserve:
                yield return (MailboxSql.ReserveUids,
                [
                    reserve.Mailbox.Value, reserve.Folder.Value, (long)reserve.OwnUidsFrom.Value,
                    reserve.IsUnopened ? 1 : 0,
                ]);
                break;
            case StoreOperation.CorrectMessages { Messages: var all } correct:
                yield return (BeginCorrecting,
                    [correct.Mailbox.Value, correct.Folder.Value, correct.ModSeq.Value, correct.Oldest]);
                yield return (Correct,
                [
                    correct.Mailbox.Value, all.Select(static each => each.Number.Value).ToArray(),
                    all.Select(static each => each.InternalDate).ToArray(),
                    all.Select(static each => each.UniqueId ?? "").ToArray(),
                    all.Select(static each => ForeignUniqueId.AsNumber(each.UniqueId)?.Value ?? 0).ToArray(),
                ]);
                break;
            case StoreOperation.RenumberMessages change:
                var mailbox = change.Mailbox.Value;
                var folder = change.Folder.Value;
                yield return (BeginRenumbering,
                    [mailbox, folder, change.ModSeq.Value, change.RecentFromMax, change.LastNumber, change.UidNext]);
                if (change.Shift > 0)
                {
                    yield return (MailboxSql.ShiftUids, [mailbox, folder, (long)change.Shift]);
                    break;
                }

                yield return (Renumber,
                [
                    mailbox, folder, change.Messages.Select(static each => each.Number.Value).ToArray(),
                    change.Messages.Select(static each => each.NewNumber.Value).ToArray(),
                    change.Messages.Select(static each => (long)each.Uid.Value).ToArray(),
                ]);
                break;
        }
    }

    private static string Bits(string hexDigits) => $"('x' || {hexDigits})::bit({KeywordSet.MoreCount})";
}
