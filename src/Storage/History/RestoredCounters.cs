using MailCluster.Storage.Stores.Calendars;

namespace MailCluster.Storage.History;

/// <summary>Writes the counters of an <see cref="AcceptedRestore"/> on either engine. No node may be running.</summary>
internal static class RestoredCounters
{
    public const int MailboxesPerStep = 2000;

    // $1 and $2 enclose the mailboxes, $3 is the clock's value, and $4 is the age of the history in seconds. A counter
    // that an import has put ahead of the clock keeps its lead, so that it too differs in each restore. One that would
    // come near the end of its 32 bits (RFC 9051 §2.3.1.1) returns to the clock.
    private const string RaiseMailboxes =
        """
        UPDATE mailbox SET last_number = CASE WHEN last_number > $5 THEN last_number ELSE $5 END,
            next_uidvalidity = (SELECT count(*) FROM folder f WHERE f.mailbox = mailbox.id) + CASE
                WHEN next_uidvalidity > $3 AND next_uidvalidity + $4 < 4294900000 THEN next_uidvalidity + $4 ELSE $3 END
        WHERE id > $1 AND id <= $2
        """;

    // Each folder of a mailbox gets a different UIDVALIDITY, so a renamed folder is not mistaken for another.
    private const string RaiseFolders =
        """
        WITH n AS MATERIALIZED (
            SELECT f.mailbox, f.id, (SELECT next_uidvalidity FROM mailbox m WHERE m.id = f.mailbox)
                - row_number() OVER (PARTITION BY f.mailbox ORDER BY f.id DESC) AS value
            FROM folder f WHERE f.mailbox > $1 AND f.mailbox <= $2)
        UPDATE folder SET uidvalidity = n.value FROM n
        WHERE folder.mailbox = n.mailbox AND folder.id = n.id AND n.value IS NOT NULL
        """;

    private const string RaiseBlock = "UPDATE id_block SET next = $2 WHERE kind = $1 AND next < $2";

    private const string AddHistory =
        "INSERT INTO history (number, id) SELECT max(number) + 1, $1 FROM history WHERE true "
        + "ON CONFLICT (id) DO NOTHING";

    /// <summary>Advances the next mailboxes. Returns the id of the last one, or null if none was left.</summary>
    public static async ValueTask<long?> AdvanceAsync(ISqlSession session, AcceptedRestore accepted, long after)
    {
        if (await session.NumberAsync(
            "SELECT max(id) FROM (SELECT id FROM mailbox WHERE id > $1 ORDER BY id LIMIT $2) page", after,
            MailboxesPerStep).ConfigureAwait(false) is not { } last)
        {
            return null;
        }

        var age = Math.Max(accepted.Seconds - await ReadHistoryStartAsync(session).ConfigureAwait(false), 0);
        _ = await session.RunAsync(RaiseMailboxes, after, last, accepted.UidValidity, age, accepted.MessageNumber)
            .ConfigureAwait(false);
        _ = await session.RunAsync(RaiseFolders, after, last).ConfigureAwait(false);
        _ = await session.RunAsync(
            CollectionSql.Invalidate + " AND mailbox > $2 AND mailbox <= $3", accepted.CollectionVersion, after, last)
            .ConfigureAwait(false);
        return last;
    }

    /// <summary>Advances the counters of the whole store, and starts the new history.</summary>
    /// <param name="remembered">The history id in the data directory, which an old backup may lack.</param>
    /// <returns>The number of mailboxes.</returns>
    public static async ValueTask<long> FinishAsync(ISqlSession session, AcceptedRestore accepted, string? remembered)
    {
        _ = await session.RunAsync(RaiseBlock, IdBlocks.Bodies, accepted.BlockId).ConfigureAwait(false);
        _ = await session.RunAsync(RaiseBlock, IdBlocks.Spool, accepted.BlockId).ConfigureAwait(false);

        // A user who is added again starts above this restore's folders, and below those of the next restore.
        _ = await session.RunAsync(
            RaiseBlock, "uidvalidity", accepted.UidValidity + (AcceptedRestore.SpacingSeconds / 2))
            .ConfigureAwait(false);

        // An audit from before the backup says nothing about the bucket as it is now.
        _ = await session.RunAsync("DELETE FROM body_walk").ConfigureAwait(false);
        foreach (var history in new[] { remembered, accepted.History }.OfType<string>())
        {
            _ = await session.RunAsync(AddHistory, history).ConfigureAwait(false);
        }

        return await session.NumberAsync("SELECT count(*) FROM mailbox").ConfigureAwait(false) ?? 0;
    }

    /// <summary>Returns the time of the last accepted restore, or else of the store's creation, in seconds.</summary>
    private static async ValueTask<long> ReadHistoryStartAsync(ISqlSession session) =>
        AcceptedRestore.Parse(
            await session.FindAsync(StoreHistory.CurrentQuery, static row => row.Text(0)).ConfigureAwait(false))
            ?.Seconds
        ?? await session.NumberAsync("SELECT min(applied) / 1000 FROM schema_version").ConfigureAwait(false) ?? 0;
}
