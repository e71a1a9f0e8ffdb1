using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>Permanently deletes removed messages that have been kept long enough.</summary>
internal static class PostgresRemovals
{
    private const int MessagesPerBatch = 1000;

    // The body counts as unreferenced since the message's removal, unless it lost another reference later. The sweeper
    // checks for remaining references.
    private const string Drop =
        "WITH dropped AS (DELETE FROM message m USING (SELECT unnest($1::bigint[]) AS mailbox, "
        + "unnest($2::bigint[]) AS number) d WHERE m.mailbox = d.mailbox AND m.number = d.number "
        + "AND m.removed IS NOT NULL RETURNING m.body, m.removed) "
        + "INSERT INTO unreferenced (body, since) SELECT body, max(removed) FROM dropped GROUP BY body "
        + "ORDER BY body ON CONFLICT (body) DO UPDATE SET since = greatest(unreferenced.since, EXCLUDED.since)";

    /// <summary>Deletes one batch of expired messages, skipping those that another node has locked.</summary>
    public static async ValueTask<(bool IsMore, int Gone)> DropDueAsync(
        NpgsqlConnection connection, long before, CancellationToken stop)
    {
        var due = await Sql.ListAsync(
            connection,
            "SELECT mailbox, number FROM message WHERE removed <= $1 ORDER BY removed LIMIT $2 FOR UPDATE SKIP LOCKED",
            row => (Mailbox: row.GetInt64(0), Number: row.GetInt64(1)), stop, before, MessagesPerBatch)
            .ConfigureAwait(false);
        if (!due.IsEmpty)
        {
            _ = await Sql.RunAsync(
                connection, Drop, stop, due.Select(row => row.Mailbox).ToArray(),
                due.Select(row => row.Number).ToArray()).ConfigureAwait(false);
        }

        return (due.Length == MessagesPerBatch, due.Length);
    }
}
