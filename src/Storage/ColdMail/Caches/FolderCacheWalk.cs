using MailCluster.Actors.ColdMail;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Storage.ColdMail.Caches;

/// <summary>
/// Expires the entries of the next messages of one folder. The walk goes in the order of the UIDs and stops at the
/// first message that is not old, so it reads each message once.
/// </summary>
internal sealed class FolderCacheWalk(FolderCacheKey key, ICacheEviction cache, ColdAge cutoff)
{
    /// <summary>On SQLite, mail waits for this transaction.</summary>
    internal const int MessagesPerWrite = 256;

    // The lock also keeps out the erasure of the user, which deletes this row before the full-text index.
    private const string LockRecord = """
        SELECT expired_uid FROM folder_use WHERE mailbox = $1 AND folder = $2 AND kind = $3
        AND used < $4 FOR UPDATE SKIP LOCKED
        """;

    private const string ListMessages = """
        SELECT uid, body, number, internal_date FROM message
        WHERE mailbox = $1 AND folder = $2 AND removed IS NULL AND uid > $3 ORDER BY uid LIMIT $4
        """;

    private const string Advance =
        "UPDATE folder_use SET expired_uid = $4 WHERE mailbox = $1 AND folder = $2 AND kind = $3";

    // A copy keeps the entry if it is not old, or if its folder is in use or has no record yet. The walk of that folder
    // comes to it later. Only headers are shared between mailboxes. Removed messages have a negative mailbox. The
    // calls of abs() keep the planner on the index by body.
    private static readonly string ListUnneeded = $"""
        WITH n (body) AS (SELECT unnest($1))
        SELECT body FROM n WHERE (
            SELECT 1 FROM message m WHERE m.body = n.body AND m.mailbox = abs(m.mailbox)
            AND ($3 = {(int)CacheKind.Headers} OR abs(m.mailbox) = $2)
            AND (NOT {ColdSql.IsCold("$4", "$5")} OR coalesce((SELECT u.used FROM folder_use u
                WHERE u.mailbox = m.mailbox AND u.folder = m.folder AND u.kind = $3), $4) >= $4)
            LIMIT 1) IS NULL
        """;

    /// <summary>If another transaction holds a lock, nothing changes, and the next pass tries again.</summary>
    /// <returns>The number of bodies whose entries were deleted, and whether more old messages may follow.</returns>
    public async ValueTask<(int Expired, bool IsMore)> StepAsync(ISqlSession session)
    {
        var kind = (long)key.Kind;
        var position = await session.NumberAsync(LockRecord, key.Mailbox, key.Folder, kind, cutoff.Date)
            .ConfigureAwait(false);
        if (position is null || !await cache.TryBeginAsync(session, key.Mailbox).ConfigureAwait(false))
        {
            return (0, false);
        }

        var messages = await session.ListAsync(
            ListMessages,
            row => (Uid: row.Number(0), Body: row.Number(1), IsOld: cutoff.IsCold(row.Number(2), row.Number(3))),
            key.Mailbox, key.Folder, position.Value, (long)MessagesPerWrite).ConfigureAwait(false);
        var old = messages.TakeWhile(static message => message.IsOld).ToArray();
        if (old.Length == 0)
        {
            return (0, false);
        }

        var expired = await EvictAsync(session, [.. old.Select(static message => message.Body).Distinct()])
            .ConfigureAwait(false);
        _ = await session.RunAsync(Advance, key.Mailbox, key.Folder, kind, old[^1].Uid).ConfigureAwait(false);
        return (expired, old.Length == MessagesPerWrite);
    }

    private async ValueTask<int> EvictAsync(ISqlSession session, long[] bodies)
    {
        var cached = await cache.FindAsync(session, key.Mailbox, bodies).ConfigureAwait(false);
        if (cached.Length == 0)
        {
            return 0;
        }

        var unneeded = await session.NumbersAsync(
            ListUnneeded, cached, key.Mailbox, (long)key.Kind, cutoff.Date, cutoff.Number).ConfigureAwait(false);
        if (!unneeded.IsEmpty)
        {
            await cache.EvictAsync(session, key.Mailbox, [.. unneeded]).ConfigureAwait(false);
        }

        return unneeded.Length;
    }
}
