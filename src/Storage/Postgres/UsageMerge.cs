using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Merges the rows that each connection keeps in usage_total into one row per total, so that reading a total stays
/// cheap. It skips rows that a commit holds, and therefore never waits for one.
/// </summary>
internal static class UsageMerge
{
    private const int RowsPerBatch = 1000;

    private const string Merge =
        "WITH gone AS (DELETE FROM usage_total WHERE ctid = ANY (ARRAY("
        + "SELECT ctid FROM usage_total WHERE writer <> 0 LIMIT $1 FOR UPDATE SKIP LOCKED)) RETURNING *), "
        + "merged AS (INSERT INTO usage_total AS u (month, scope, writer, users, messages, octets, received, "
        + "received_octets, fetched, fetched_octets) SELECT month, scope, 0, sum(users), sum(messages), sum(octets), "
        + "sum(received), sum(received_octets), sum(fetched), sum(fetched_octets) FROM gone GROUP BY month, scope "
        + "ORDER BY month, scope ON CONFLICT (month, scope, writer) DO UPDATE SET users = u.users + EXCLUDED.users, "
        + "messages = u.messages + EXCLUDED.messages, octets = u.octets + EXCLUDED.octets, "
        + "received = u.received + EXCLUDED.received, received_octets = u.received_octets + EXCLUDED.received_octets, "
        + "fetched = u.fetched + EXCLUDED.fetched, fetched_octets = u.fetched_octets + EXCLUDED.fetched_octets) "
        + "SELECT CASE month WHEN 0 THEN scope ELSE 0 END FROM gone";

    // This is what deletes the rows of a removed domain or tenant.
    private const string DeleteEmpty =
        "DELETE FROM usage_total WHERE month = 0 AND scope = ANY ($1) AND writer = 0 "
        + "AND users = 0 AND messages = 0 AND octets = 0";

    public static async ValueTask<(bool IsMore, int Gone)> RunAsync(NpgsqlConnection connection, CancellationToken stop)
    {
        var scopes = await Sql.ListAsync(connection, Merge, static row => row.GetInt64(0), stop, RowsPerBatch)
            .ConfigureAwait(false);
        if (!scopes.IsEmpty)
        {
            _ = await Sql.RunAsync(connection, DeleteEmpty, stop, scopes.Distinct().ToArray()).ConfigureAwait(false);
        }

        return (scopes.Length == RowsPerBatch, scopes.Length);
    }
}
