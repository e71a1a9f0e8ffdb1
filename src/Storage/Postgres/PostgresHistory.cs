using MailCluster.Storage.History;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Detects that the database was rolled back, and accepts a restore on request. The commit tokens, which every commit
/// writes anyway, show how far each node had got.
/// </summary>
public sealed class PostgresHistory
{
    /// <summary>Marks all nodes down, so that no earlier incarnation can commit, even one that was paused.</summary>
    private const string EndNodes = "UPDATE node SET state = 3 WHERE state <> 3";

    private const string FreeShards =
        "UPDATE shard SET owner = NULL, incarnation = NULL, epoch = epoch + 1 WHERE owner IS NOT NULL";

    /// <summary>Skips the incarnation numbers that may have been issued after the backup.</summary>
    private const string RaiseIncarnation =
        "SELECT setval('incarnation', greatest(last_value + 1000000, $1)) FROM incarnation";

    /// <summary>An interrupted command keeps its history id, and so its counter values.</summary>
    private const string Begin =
        "INSERT INTO store_rollback AS r (id, finding, accepting) VALUES (1, $1, $2) "
        + "ON CONFLICT (id) DO UPDATE SET finding = $1, accepting = coalesce(r.accepting, $2)";

    private const string Unfinished =
        "The restore of this database is only partly accepted. Wait for \"mailcluster store accept-restore\" to "
        + "finish, or run it again if it was interrupted.";

    private const int AcceptSeconds = 3600;

    internal PostgresHistory(PositionFile file, string current, string node)
    {
        File = file;
        Current = current;
        Node = node;
    }

    internal PositionFile File { get; }

    internal string Current { get; }

    internal string Node { get; }

    /// <summary>
    /// Checks the database against the saved commit position. Call it before the node joins. Lost commits are recorded
    /// in the database, which stops the other nodes too.
    /// </summary>
    /// <exception cref="StoreOpenException">This node or another one has found that commits are lost.</exception>
    public static Task<PostgresHistory> CheckAsync(
        PostgresDatabase database, string node, string directory, ILoggerFactory log,
        CancellationToken cancellationToken) =>
        CheckAsync(database, node, directory, records: true, log, cancellationToken);

    /// <param name="records">If false, nothing is written.</param>
    internal static async Task<PostgresHistory> CheckAsync(
        PostgresDatabase database, string node, string directory, bool records, ILoggerFactory log,
        CancellationToken cancellationToken)
    {
        var file = new PositionFile(Path.GetFullPath(directory), log.CreateLogger("MailCluster.Store"));
        var remembered = file.Read();
        try
        {
            await using var source = database.CreateSource("mailcluster/start", settings => settings.Pooling = false);
            await using var connection = await source.OpenAsync(cancellationToken).ConfigureAwait(false);
            var session = new PostgresQueries(connection, cancellationToken);
            var found = await ReadAsync(connection, database.Place, node, cancellationToken).ConfigureAwait(false);
            var refusal = found.RefusalOf(remembered, node, file.Directory);

            // A node that was only given the wrong database, or whose row was deleted, must not stop the others.
            if (records && refusal is not null && remembered!.Position > await session.NumberAsync(
                "SELECT coalesce(sum(token), 0)::bigint FROM commit_token WHERE node = $1", remembered.NodeId)
                .ConfigureAwait(false))
            {
                _ = await RollbackWatch.RecordAsync(session, remembered.History, $"Node {node} reports: {refusal}")
                    .ConfigureAwait(false);
            }

            refusal ??= await session.FindAsync(RollbackWatch.ReadFinding, static row => row.Text(0))
                .ConfigureAwait(false);
            return refusal is null ? new(file, found.Current, node) : throw new StoreOpenException(refusal);
        }
        catch (Exception thrown) when (PostgresErrors.IsOfDatabase(thrown))
        {
            throw new StoreOpenException(
                $"The database {database.Place} cannot be read: {PostgresErrors.Text(thrown)}", thrown);
        }
    }

    /// <summary>
    /// Accepts a restore by advancing all counters past any value that the lost commits may have used. Every node must
    /// be stopped. It works in short transactions, and continues where an interrupted call stopped.
    /// </summary>
    /// <param name="directory">A node's data directory. The history id saved there is added to the database.</param>
    /// <returns>The number of mailboxes.</returns>
    /// <exception cref="StoreOpenException">A node is still running, or the database fails.</exception>
    public static async Task<long> AcceptAsync(
        string connectionString, string directory, TimeProvider time, CancellationToken cancellationToken)
    {
        var database = await PostgresDatabase.OpenAsync(
            connectionString, time, NullLoggerFactory.Instance, cancellationToken).ConfigureAwait(false);
        var remembered = new PositionFile(directory, NullLogger.Instance).Read();
        try
        {
            // A restored dump has no statistics, without which the planner may read all folders in every step.
            await using var source = database.CreateSource(
                "mailcluster/restore",
                static settings => (settings.Pooling, settings.CommandTimeout) = (false, AcceptSeconds),
                ("enable_seqscan", "off"), ("enable_hashjoin", "off"), ("enable_mergejoin", "off"), ("jit", "off"));
            await using var connection = await source.OpenAsync(cancellationToken).ConfigureAwait(false);
            await BeginAsync(connection, remembered?.History, time, cancellationToken).ConfigureAwait(false);
            while (true)
            {
                if (await StepAsync(connection, remembered?.History, cancellationToken).ConfigureAwait(false)
                    is { } mailboxes)
                {
                    return mailboxes;
                }
            }
        }
        catch (Exception thrown) when (PostgresErrors.IsOfDatabase(thrown))
        {
            throw new StoreOpenException(
                $"Could not accept the restore of database {database.Place}: {PostgresErrors.Text(thrown)}", thrown);
        }
    }

    private static async Task StopNodesAsync(NpgsqlConnection connection, CancellationToken cancellationToken)
    {
        // Takes the lock of every membership change, then waits for commits that have passed their checks.
        _ = await Sql.RunAsync(connection, Cluster.ClusterSql.Rise, cancellationToken).ConfigureAwait(false);
        _ = await Sql.RunAsync(
            connection, $"SELECT pg_advisory_xact_lock({CommitSql.NodeLocks}, id) FROM node ORDER BY id",
            cancellationToken).ConfigureAwait(false);
        var alive = await Sql.ListAsync(
            connection, "SELECT name FROM node WHERE state <> 3 AND lease_until > clock_timestamp() ORDER BY name FOR UPDATE",
            static row => row.GetString(0), cancellationToken).ConfigureAwait(false);
        if (!alive.IsEmpty)
        {
            throw new StoreOpenException(
                $"These nodes are still running: {string.Join(", ", alive)}. Stop every node first. If a node was "
                    + "killed, wait a few seconds for its lease to expire.");
        }

        foreach (var statement in (string[])[EndNodes, FreeShards])
        {
            _ = await Sql.RunAsync(connection, statement, cancellationToken).ConfigureAwait(false);
        }
    }

    private static async Task BeginAsync(
        NpgsqlConnection connection, string? remembered, TimeProvider time, CancellationToken cancellationToken)
    {
        await using var transaction = await connection.BeginTransactionAsync(cancellationToken).ConfigureAwait(false);
        await StopNodesAsync(connection, cancellationToken).ConfigureAwait(false);
        var theirs = await Sql.ScalarAsync<DateTime>(connection, "SELECT clock_timestamp()", cancellationToken)
            .ConfigureAwait(false);
        var ours = time.GetUtcNow();
        var accepted = AcceptedRestore.At(ours > theirs ? ours : theirs, remembered);
        var session = new PostgresQueries(connection, cancellationToken);
        _ = await session.RunAsync(RaiseIncarnation, accepted.Incarnation).ConfigureAwait(false);
        _ = await session.RunAsync(Begin, Unfinished, accepted.History).ConfigureAwait(false);
        await transaction.CommitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <returns>The number of mailboxes after the last step, and null before.</returns>
    private static async Task<long?> StepAsync(
        NpgsqlConnection connection, string? remembered, CancellationToken cancellationToken)
    {
        await using var transaction = await connection.BeginTransactionAsync(cancellationToken).ConfigureAwait(false);
        var session = new PostgresQueries(connection, cancellationToken);
        if (await session.ListAsync(
            "SELECT accepting, advanced FROM store_rollback WHERE accepting IS NOT NULL FOR UPDATE",
            static row => (AcceptedRestore.Parse(row.Text(0)), row.Number(1))).ConfigureAwait(false)
            is not [({ } accepted, var after)])
        {
            throw new StoreOpenException("Another run of this command has accepted the restore meanwhile.");
        }

        long? mailboxes = null;
        if (await RestoredCounters.AdvanceAsync(session, accepted, after).ConfigureAwait(false) is { } last)
        {
            _ = await session.RunAsync("UPDATE store_rollback SET advanced = $1", last).ConfigureAwait(false);
        }
        else
        {
            mailboxes = await RestoredCounters.FinishAsync(session, accepted, remembered).ConfigureAwait(false);
            _ = await session.RunAsync("DELETE FROM store_rollback").ConfigureAwait(false);
        }

        await transaction.CommitAsync(cancellationToken).ConfigureAwait(false);
        return mailboxes;
    }

    private static async Task<StoreHistory> ReadAsync(
        NpgsqlConnection connection, string place, string node, CancellationToken cancellationToken)
    {
        var identities = await Sql.ListAsync(
            connection, "SELECT id FROM history ORDER BY number", static row => row.GetString(0), cancellationToken)
            .ConfigureAwait(false);
        var found = await Sql.ListAsync(
            connection,
            "SELECT n.id, coalesce((SELECT sum(token) FROM commit_token WHERE node = n.id), 0)::bigint "
            + "FROM node n WHERE lower(n.name) = lower($1)",
            static row => (Id: row.GetInt32(0), Position: row.GetInt64(1)), cancellationToken, node)
            .ConfigureAwait(false);
        return found is [var own]
            ? new(place, identities, own.Id, own.Position)
            : new(place, identities, null, 0);
    }
}
