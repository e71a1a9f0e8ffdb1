using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Applies one script while other nodes serve mail. The script is either one short transaction or a list of concurrent
/// index statements. An interrupted script can be applied again.
/// </summary>
internal static class OnlineMigration
{
    /// <summary>The waits for this many tables add up to less than a second.</summary>
    public const int LockedTablesMax = 3;

    /// <summary>All later queries on a table queue up behind a statement that waits for its lock.</summary>
    private const string ShortWaits = "SELECT set_config('lock_timeout', '200ms', true)";

    /// <param name="record">The statement that records the script as applied.</param>
    /// <exception cref="PostgresException">A lock was not available, or the script is wrong.</exception>
    public static async Task ApplyAsync(
        NpgsqlConnection connection, MigrationScript script, string record, CancellationToken cancellationToken)
    {
        var statements = script.Statements();
        if (statements.Any(static statement => MigrationScript.ConcurrentIndexOf(statement) is null))
        {
            await RunAsync([.. Preamble(script), .. statements, record]).ConfigureAwait(false);
            return;
        }

        // These statements block no read or write, so they may wait for as long as older transactions last.
        foreach (var statement in statements)
        {
            var index = MigrationScript.ConcurrentIndexOf(statement);
            var creates = statement.StartsWith("CREATE", StringComparison.Ordinal);
            if (creates && await Sql.ScalarAsync<bool>(
                connection, "SELECT indisvalid FROM pg_index WHERE indexrelid = to_regclass($1)", cancellationToken,
                index).ConfigureAwait(false))
            {
                continue;
            }

            // An interrupted build leaves an invalid index.
            await RunAsync($"DROP INDEX CONCURRENTLY IF EXISTS {index}").ConfigureAwait(false);
            if (creates)
            {
                await RunAsync(statement).ConfigureAwait(false);
            }
        }

        await RunAsync(record).ConfigureAwait(false);

        // A batch is one implicit transaction and one round trip, so no lock is held while the network is slow.
        async Task RunAsync(params string[] all)
        {
            await using var batch = new NpgsqlBatch(connection) { Timeout = 0 };
            Array.ForEach(all, statement => batch.BatchCommands.Add(new(statement)));
            _ = await batch.ExecuteNonQueryAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    private static IEnumerable<string> Preamble(MigrationScript script)
    {
        // Locks are held until the commit returns. The node's next commit makes this one durable too.
        yield return "SELECT set_config('synchronous_commit', 'off', true), set_config('lock_timeout', '5s', true)";

        // Autovacuum gives way only after deadlock_timeout. This lock waits for that, and blocks no read or write.
        foreach (var table in script.LockedTables())
        {
            yield return $"DO 'BEGIN LOCK TABLE {table} IN SHARE UPDATE EXCLUSIVE MODE; END'";
        }

        yield return ShortWaits;
    }
}
