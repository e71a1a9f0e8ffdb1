using System.Globalization;
using System.Reflection;
using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Applies the pending SQL migrations in order, in one transaction. Nodes that start at the same time wait for each
/// other.
/// </summary>
internal static class PostgresMigrator
{
    /// <summary>The migration lock. Its first key is one higher than that of the node locks.</summary>
    public const string Lock = "pg_advisory_xact_lock(1296651592, 1)";

    /// <summary>The migration that created the node table.</summary>
    private const int FirstWithNodes = 5;

    /// <summary>Nodes with a schema older than this version use an incompatible cluster protocol.</summary>
    private const int NewLinks = 33;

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

    public static int NewestVersion => Scripts()[^1].Version;

    /// <returns>The number of scripts applied.</returns>
    /// <exception cref="OldNodesException">Nodes of an incompatible older version are running.</exception>
    /// <exception cref="StoreOpenException">
    /// The schema is newer than this program, or the database belongs to another program.
    /// </exception>
    public static async Task<int> RunAsync(
        NpgsqlConnection connection, string place, DateTimeOffset now, CancellationToken cancellationToken)
    {
        for (var tries = 1; ; tries++)
        {
            try
            {
                return await RunOnceAsync(connection, place, now, cancellationToken).ConfigureAwait(false);
            }
            catch (PostgresException e) when (
                e.SqlState is PostgresErrorCodes.LockNotAvailable or PostgresErrorCodes.DeadlockDetected)
            {
                if (tries == TriesMax)
                {
                    throw new StoreOpenException(
                        $"The schema of the database {place} cannot be upgraded: another program has kept a table "
                        + "locked for ten minutes (see pg_locks).");
                }

                await Task.Delay(Pause, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    private static async Task<int> RunOnceAsync(
        NpgsqlConnection connection, string place, DateTimeOffset now, CancellationToken cancellationToken)
    {
        var scripts = Scripts();
        await using var transaction =
            await connection.BeginTransactionAsync(cancellationToken).ConfigureAwait(false);
        _ = await ScalarAsync(connection, $"SELECT {Lock}", cancellationToken).ConfigureAwait(false);
        await ExecuteAsync(connection, ShortWaits, cancellationToken).ConfigureAwait(false);
        await RefuseForeignAsync(connection, place, cancellationToken).ConfigureAwait(false);
        await ExecuteAsync(
            connection,
            "CREATE TABLE IF NOT EXISTS schema_version (version integer PRIMARY KEY, name text NOT NULL, "
                + "applied bigint NOT NULL)",
            cancellationToken).ConfigureAwait(false);
        var present = (int)(await ScalarAsync(
            connection, "SELECT coalesce(max(version), 0) FROM schema_version", cancellationToken)
            .ConfigureAwait(false))!;
        var newest = scripts[^1].Version;
        if (present > newest)
        {
            throw new StoreOpenException(string.Create(
                CultureInfo.InvariantCulture,
                $"The database {place} has schema version {present}, but this program supports only versions "
                    + $"up to {newest}. Use a newer version of MailCluster."));
        }

        if (present is >= FirstWithNodes and < NewLinks)
        {
            await RefuseBesideOldNodesAsync(connection, place, cancellationToken).ConfigureAwait(false);
        }

        var applied = 0;
        foreach (var (version, name, sql) in scripts)
        {
            if (version > present)
            {
                await ExecuteAsync(connection, sql, cancellationToken).ConfigureAwait(false);
                await using var insert = new NpgsqlCommand(
                    "INSERT INTO schema_version (version, name, applied) VALUES ($1, $2, $3)", connection)
                {
                    Parameters =
                    {
                        new() { Value = version }, new() { Value = name },
                        new() { Value = now.ToUnixTimeMilliseconds() },
                    },
                };
                _ = await insert.ExecuteNonQueryAsync(cancellationToken).ConfigureAwait(false);
                applied++;
            }
        }

        _ = await DomainFolds.RenewAsync(new PostgresQueries(connection, cancellationToken)).ConfigureAwait(false);
        await transaction.CommitAsync(cancellationToken).ConfigureAwait(false);
        return applied;
    }

    /// <summary>
    /// Refuses to migrate while old nodes are running, so that they can still be restarted. The node table is locked
    /// first, so no node can join between the check and the migration.
    /// </summary>
    private static async Task RefuseBesideOldNodesAsync(
        NpgsqlConnection connection, string place, CancellationToken cancellationToken)
    {
        await ExecuteAsync(connection, "LOCK TABLE node IN EXCLUSIVE MODE", cancellationToken).ConfigureAwait(false);
        if (await ScalarAsync(
            connection,
            "SELECT string_agg(name, ', ' ORDER BY name) FROM node WHERE state <> 3 AND lease_until > clock_timestamp()",
            cancellationToken).ConfigureAwait(false) is string names)
        {
            throw new OldNodesException(
                $"Nodes of an older version are using {place}: {names}. This version is incompatible with them, so it "
                    + "has not upgraded the database. Stop all nodes of the old version, then start this one "
                    + "(docs/upgrading.md).");
        }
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

    private static List<(int Version, string Name, string Sql)> Scripts()
    {
        const string Folder = "Postgres/";
        var assembly = Assembly.GetExecutingAssembly();
        var scripts = new List<(int Version, string Name, string Sql)>();
        foreach (var resource in assembly.GetManifestResourceNames().Order(StringComparer.Ordinal))
        {
            if (resource.StartsWith(Folder, StringComparison.Ordinal))
            {
                var name = Path.GetFileNameWithoutExtension(resource[Folder.Length..]);
                using var reader = new StreamReader(assembly.GetManifestResourceStream(resource)!);
                scripts.Add((int.Parse(name[..4], CultureInfo.InvariantCulture), name, reader.ReadToEnd()));
            }
        }

        return scripts;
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
