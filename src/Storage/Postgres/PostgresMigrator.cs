using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Storage.Stores.Domains;
using MailCluster.Storage.Upgrades;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Applies the pending SQL migrations in order: those up to version 0.7.0 in one transaction, and each later one as an
/// <see cref="OnlineMigration"/>. Nodes that start at the same time wait for each other.
/// </summary>
internal sealed class PostgresMigrator(
    NpgsqlConnection connection, string place, DateTimeOffset now, ILogger log, MigrationGuard? guard = null)
{
    /// <summary>The keys of the migration lock. The first is one higher than that of the node locks.</summary>
    private const string LockKeys = "1296651592, 1";

    /// <summary>The migration that created the node table.</summary>
    private const int FirstWithNodes = 5;

    /// <summary>
    /// A migration that waits for a table lock blocks all later queries on that table, so no mail is stored meanwhile.
    /// It therefore waits no longer than a delivery would. Long lock holders, such as VACUUM, are waited for between
    /// attempts.
    /// </summary>
    private const string ShortWaits = "SET LOCAL lock_timeout = 1000";

    /// <summary>
    /// A script takes longer the larger the store is, and other starting nodes wait for it. TCP keep-alives detect a
    /// server that is gone.
    /// </summary>
    private const int NoTimeout = 0;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);

    /// <summary>After this many attempts the migration fails with an error about the locked table.</summary>
    private const int TriesMax = 300;

    private static readonly TimeSpan LockPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(10);

    public static int NewestVersion => MigrationScript.ReadAll()[^1].Version;

    /// <summary>If this fails, close the connection, which releases the migration lock.</summary>
    /// <returns>The number of scripts applied.</returns>
    /// <exception cref="OldNodesException">Nodes of an incompatible older version are running.</exception>
    /// <exception cref="StoreOpenException">
    /// The schema is newer than this program, or the database belongs to another program.
    /// </exception>
    public async Task<int> RunAsync(ImmutableArray<MigrationScript> scripts, CancellationToken cancellationToken)
    {
        await LockAsync(cancellationToken).ConfigureAwait(false);
        var schema = default(SchemaState);
        await RetryAsync(
            "The migration",
            async () => schema = await RunBlockingAsync(scripts, cancellationToken).ConfigureAwait(false),
            cancellationToken).ConfigureAwait(false);
        foreach (var script in scripts.Where(script => script.IsOnline && script.Version > schema.Applied))
        {
            await RetryAsync(
                $"Migration {script.Name}",
                () => OnlineMigration.ApplyAsync(connection, script, Record(script, schema), cancellationToken),
                cancellationToken).ConfigureAwait(false);
        }

        await ExecuteAsync(
            connection, "SELECT pg_advisory_unlock_all(); SET idle_session_timeout = 0", cancellationToken)
            .ConfigureAwait(false);
        return scripts.Count(script => script.Version > schema.Applied);
    }

    /// <summary>
    /// Polls, because a statement that waits for the lock has a snapshot, and the holder's concurrent index build would
    /// wait for that in turn. The idle timeout releases the lock of a node whose machine has died.
    /// </summary>
    private async Task LockAsync(CancellationToken cancellationToken)
    {
        const string TryLock =
            $"SELECT pg_try_advisory_lock({LockKeys}), set_config('idle_session_timeout', '60s', false)";
        for (var tries = 0; await ScalarAsync(connection, TryLock, cancellationToken).ConfigureAwait(false) is false;)
        {
            if (++tries % (int)(LogInterval / LockPause) == (int)(Pause / LockPause))
            {
                PostgresLog.AnotherNodeMigrates(log, place);
            }

            await Task.Delay(LockPause, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task RetryAsync(string step, Func<Task> run, CancellationToken cancellationToken)
    {
        for (var tries = 0; tries < TriesMax; tries++)
        {
            try
            {
                var running = run();
                while (await Task.WhenAny(running, Task.Delay(LogInterval, CancellationToken.None))
                    .ConfigureAwait(false) != running)
                {
                    PostgresLog.MigrationRuns(log, step);
                }

                await running.ConfigureAwait(false);
                return;
            }
            catch (PostgresException e) when (
                e.SqlState is PostgresErrorCodes.LockNotAvailable or PostgresErrorCodes.DeadlockDetected)
            {
                if (tries % (int)(LogInterval / Pause) == 0)
                {
                    var open = await OpenTransaction.ListAsync(new PostgresQueries(connection, cancellationToken))
                        .ConfigureAwait(false);
                    PostgresLog.MigrationWaits(
                        log, step, open?.Count > 0 ? string.Join(", ", open.Take(3)) : "unknown");
                }

                await Task.Delay(Pause, cancellationToken).ConfigureAwait(false);
            }
        }

        throw new StoreOpenException(
            $"The schema of the database {place} cannot be upgraded: another program has kept a table "
            + "locked for ten minutes (see pg_locks).");
    }

    /// <returns>The schema that the store had before.</returns>
    private async Task<SchemaState> RunBlockingAsync(
        ImmutableArray<MigrationScript> scripts, CancellationToken cancellationToken)
    {
        await using var transaction =
            await connection.BeginTransactionAsync(cancellationToken).ConfigureAwait(false);
        await ExecuteAsync(connection, ShortWaits, cancellationToken).ConfigureAwait(false);
        await RefuseForeignAsync(connection, place, cancellationToken).ConfigureAwait(false);
        await ExecuteAsync(
            connection,
            "CREATE TABLE IF NOT EXISTS schema_version (version integer PRIMARY KEY, name text NOT NULL, "
                + "applied bigint NOT NULL)",
            cancellationToken).ConfigureAwait(false);
        var session = new PostgresQueries(connection, cancellationToken);
        var schema = await SchemaState.ReadAsync(session, isSqlite: false).ConfigureAwait(false);
        var newest = scripts[^1].Version;
        var present = schema.VersionFor(newest);
        if (present > newest)
        {
            throw new StoreOpenException(string.Create(
                CultureInfo.InvariantCulture,
                $"The database {place} has schema version {present}, but this program supports only versions "
                    + $"up to {newest}. Use a newer version of MailCluster."));
        }

        if (present > 0 && present < newest)
        {
            await CheckUpgradeAsync(session, schema).ConfigureAwait(false);
        }

        if (schema.HasEarlierUpgrade)
        {
            await EarlierUpgrade.FinishAsync(session, schema, now).ConfigureAwait(false);
        }

        foreach (var script in scripts.Where(script => !script.IsOnline && script.Version > schema.Applied))
        {
            await ExecuteAsync(connection, script.Text, cancellationToken).ConfigureAwait(false);
            await ExecuteAsync(connection, Record(script, schema), cancellationToken).ConfigureAwait(false);
        }

        await ExecuteAsync(connection, SchemaState.CreatePendingTable, cancellationToken).ConfigureAwait(false);
        _ = await DomainFolds.RenewAsync(session).ConfigureAwait(false);
        await transaction.CommitAsync(cancellationToken).ConfigureAwait(false);
        if (schema.HasEarlierUpgrade)
        {
            EarlierUpgrade.Log(log, schema);
        }

        return schema;
    }

    private string Record(MigrationScript script, SchemaState schema) => string.Create(
        CultureInfo.InvariantCulture,
        $"INSERT INTO {schema.RecordTable} (version, name, applied) "
            + $"VALUES ({script.Version}, '{script.Name}', {now.ToUnixTimeMilliseconds()})");

    private async Task CheckUpgradeAsync(PostgresQueries session, SchemaState schema)
    {
        if (guard is not null)
        {
            await guard(session, schema).ConfigureAwait(false);
        }

        if (schema.Applied is >= FirstWithNodes and < MigrationScript.LastBlocking)
        {
            // No node can join between the check and a blocking migration.
            _ = await session.RunAsync("LOCK TABLE node IN EXCLUSIVE MODE").ConfigureAwait(false);
        }

        if (schema.HasEarlierUpgrade)
        {
            await EarlierUpgrade.LockOldNodesAsync(session).ConfigureAwait(false);
        }

        if (await ListTooOldNodesAsync(session, schema).ConfigureAwait(false) is [_, ..] names)
        {
            throw new OldNodesException(
                $"Nodes of an older version are using {place}: {string.Join(", ", names)}. This version needs "
                    + $"{Release.Previous.Name} or newer on all nodes, so it has not upgraded the database. Stop all "
                    + "nodes of the old version, then start this one (docs/upgrading.md).");
        }
    }

    /// <summary>Lists the running nodes that cannot run beside this version, with their versions.</summary>
    public static ValueTask<ImmutableArray<string>> ListTooOldNodesAsync(ISqlSession session, SchemaState schema)
    {
        if (schema.IsSqlite || schema.Applied < FirstWithNodes)
        {
            return ValueTask.FromResult(ImmutableArray<string>.Empty);
        }

        return session.ListAsync(
            """
            SELECT name || ' (' || version || ')' FROM node
            WHERE wire_version < $1 AND state <> 3 AND lease_until > clock_timestamp() ORDER BY name
            """,
            static row => row.Text(0), Release.Previous.WireVersion);
    }

    // Our tables must not be added to another program's database. Tables that belong to an extension are ignored.
    public static async Task RefuseForeignAsync(
        NpgsqlConnection connection, string place, CancellationToken cancellationToken)
    {
        var state = (int)(await ScalarAsync(
            connection,
            "SELECT CASE WHEN to_regclass('schema_version') IS NOT NULL THEN "
            + "CASE WHEN to_regclass('commit_token') IS NULL AND to_regclass('id_block') IS NULL THEN 1 ELSE 0 END "
            + "WHEN EXISTS (SELECT FROM pg_class c WHERE c.relnamespace = current_schema()::regnamespace "
            + "AND c.relkind IN ('r', 'p', 'v', 'm', 'f') AND NOT EXISTS (SELECT FROM pg_depend d "
            + "WHERE d.classid = 'pg_class'::regclass AND d.objid = c.oid AND d.deptype = 'e')) THEN 1 "
            + "WHEN current_schema() IS NULL THEN 2 ELSE 0 END",
            cancellationToken).ConfigureAwait(false))!;
        if (state != 0)
        {
            throw new StoreOpenException(state == 1
                ? $"The database {place} was created by another program. Give MailCluster its own database."
                : $"The database {place} has no schema in the search_path that the user can access. "
                    + "Create one, or set search_path for the user.");
        }
    }

    private static async Task ExecuteAsync(
        NpgsqlConnection connection, string sql, CancellationToken cancellationToken)
    {
#pragma warning disable CA2100 // a script of this program
        await using var command = new NpgsqlCommand(sql, connection) { CommandTimeout = NoTimeout };
#pragma warning restore CA2100
        _ = await command.ExecuteNonQueryAsync(cancellationToken).ConfigureAwait(false);
    }

    private static async Task<object?> ScalarAsync(
        NpgsqlConnection connection, string sql, CancellationToken cancellationToken)
    {
#pragma warning disable CA2100 // a constant of this program
        await using var command = new NpgsqlCommand(sql, connection) { CommandTimeout = NoTimeout };
#pragma warning restore CA2100
        return await command.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false);
    }
}
