using System.Globalization;
using System.Reflection;
using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Numbered SQL scripts, each applied once, in order, all that are due in one transaction. Programs that start at the
/// same time wait for each other.
/// </summary>
internal static class PostgresMigrator
{
    /// <summary>Beside the locks of nodes, whose first number is one less.</summary>
    public const string Lock = "pg_advisory_xact_lock(1296651592, 1)";

    /// <summary>The script that made the table of nodes.</summary>
    private const int FirstWithNodes = 5;

    /// <summary>Nodes of the schema before this one speak another protocol with each other.</summary>
    private const int NewLinks = 8;

    /// <summary>
    /// A script that waits for a table stops all who want it after, and mail is not stored meanwhile. So none waits
    /// longer than a delivery does; who has the table for long, as a VACUUM, is waited for between tries.
    /// </summary>
    private const string ShortWaits = "SET LOCAL lock_timeout = 1000";

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);

    /// <summary>Then it is said what is in the way.</summary>
    private const int TriesMost = 300;

    public static int NewestVersion => Scripts()[^1].Version;

    /// <returns>The number of scripts applied.</returns>
    /// <exception cref="OldNodesException">Nodes run that would not understand this one.</exception>
    /// <exception cref="StoreOpenException">
    /// The schema is newer than this program, or the database is another's.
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
                if (tries == TriesMost)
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
    /// Nothing is changed while they live, so that they can be restarted. Their table is locked first: nobody joins
    /// between the look and the change.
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
                    + "(docs/deployment.md, \"From a version before Akka.NET\").");
        }
    }

    // A database that another program made must not get our tables. What an extension brought is nobody's.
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
        await using var command = new NpgsqlCommand(sql, connection);
#pragma warning restore CA2100
        _ = await command.ExecuteNonQueryAsync(cancellationToken).ConfigureAwait(false);
    }

    private static async Task<object?> ScalarAsync(
        NpgsqlConnection connection, string sql, CancellationToken cancellationToken)
    {
#pragma warning disable CA2100 // a constant of this program
        await using var command = new NpgsqlCommand(sql, connection);
#pragma warning restore CA2100
        return await command.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false);
    }
}
