namespace MailCluster.Storage.Postgres;

/// <summary>
/// Merges the rows that each connection keeps in usage_total and counter into one row per total, so that reading a
/// total stays cheap. It skips rows that a commit holds, and therefore never waits for one.
/// </summary>
internal static class CounterMerge
{
    private const int RowsPerBatch = 1000;

    private const string MergeUsage =
        "WITH gone AS (DELETE FROM usage_total WHERE ctid = ANY (ARRAY("
        + "SELECT ctid FROM usage_total WHERE writer <> 0 ORDER BY month, scope LIMIT $1 FOR UPDATE SKIP LOCKED)) "
        + "RETURNING *), "
        + "merged AS (INSERT INTO usage_total AS u (month, scope, writer, users, messages, octets, received, "
        + "received_octets, fetched, fetched_octets) SELECT month, scope, 0, sum(users), sum(messages), sum(octets), "
        + "sum(received), sum(received_octets), sum(fetched), sum(fetched_octets) FROM gone GROUP BY month, scope "
        + "ORDER BY month, scope ON CONFLICT (month, scope, writer) DO UPDATE SET users = u.users + EXCLUDED.users, "
        + "messages = u.messages + EXCLUDED.messages, octets = u.octets + EXCLUDED.octets, "
        + "received = u.received + EXCLUDED.received, received_octets = u.received_octets + EXCLUDED.received_octets, "
        + "fetched = u.fetched + EXCLUDED.fetched, fetched_octets = u.fetched_octets + EXCLUDED.fetched_octets) "
        + "SELECT CASE month WHEN 0 THEN scope ELSE 0 END FROM gone";

    // This is what deletes the rows of a removed domain or tenant.
    private const string DeleteEmptyUsage =
        "DELETE FROM usage_total WHERE month = 0 AND scope = ANY ($1) AND writer = 0 "
        + "AND users = 0 AND messages = 0 AND octets = 0";

    private const string MergeCounters =
        "WITH gone AS (DELETE FROM counter WHERE ctid = ANY (ARRAY(SELECT ctid FROM counter WHERE writer <> 0 "
        + "ORDER BY writer LIMIT $1 FOR UPDATE SKIP LOCKED)) RETURNING *), "
        + "merged AS (INSERT INTO counter AS c (name, scope, writer, total) SELECT name, scope, 0, sum(total) "
        + "FROM gone GROUP BY name, scope ORDER BY name, scope "
        + "ON CONFLICT (name, scope, writer) DO UPDATE SET total = c.total + EXCLUDED.total) SELECT scope FROM gone";

    private const string DeleteEmptyCounters =
        "DELETE FROM counter WHERE name IN ('quarantine_of_domain', 'audit_of_tenant') AND scope = ANY ($1) "
        + "AND writer = 0 AND total = 0";

    /// <returns>True if there may be more.</returns>
    public static async Task<bool> RunBatchAsync(ISqlEngine engine, CancellationToken stop) =>
        await engine.WriteAsync(static session => MergeAsync(session, MergeUsage, DeleteEmptyUsage), stop)
            .ConfigureAwait(false)
        | await engine.WriteAsync(static session => MergeAsync(session, MergeCounters, DeleteEmptyCounters), stop)
            .ConfigureAwait(false);

    private static async ValueTask<bool> MergeAsync(ISqlSession session, string merge, string deleteEmpty)
    {
        var scopes = await session.NumbersAsync(merge, RowsPerBatch).ConfigureAwait(false);
        if (!scopes.IsEmpty)
        {
            _ = await session.RunAsync(deleteEmpty, scopes.Distinct().ToArray()).ConfigureAwait(false);
        }

        return scopes.Length == RowsPerBatch;
    }
}
