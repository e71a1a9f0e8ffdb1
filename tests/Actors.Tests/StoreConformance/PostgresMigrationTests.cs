using System.Globalization;
using MailCluster.Storage.Postgres;
using MailCluster.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Npgsql;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>The migration from the schema of version 0.4.0, while nodes of that version use the database.</summary>
public sealed class PostgresMigrationTests
{
    private const int ReleasedSchema = 18;

    /// <summary>Null if no session waits; otherwise the number of uncommitted tables and indexes that it has.</summary>
    private const string CreatedByWaiter =
        "WITH locks AS MATERIALIZED (SELECT l.* FROM pg_sleep(0.01), pg_locks l JOIN pg_database d "
        + "ON d.oid = l.database WHERE d.datname = current_database() AND l.locktype = 'relation') "
        + "SELECT (SELECT count(*) FROM locks h WHERE h.pid = w.pid AND h.relation NOT IN (SELECT oid FROM pg_class)) "
        + "FROM locks w WHERE NOT w.granted";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>
    /// A lock that is requested after the long steps would deadlock with the queries that have queued up behind them,
    /// and the migration would start over each time.
    /// </summary>
    [Theory]
    [InlineData("account", "ACCESS SHARE")]
    [InlineData("folder", "ACCESS SHARE")]
    [InlineData("message", "ACCESS SHARE")]
    [InlineData("message_cache", "ACCESS SHARE")]
    [InlineData("indexed_text", "ACCESS SHARE")]
    [InlineData("mailbox", "ROW EXCLUSIVE")]
    [InlineData("keyword", "ROW EXCLUSIVE")]
    [InlineData("traffic", "ROW EXCLUSIVE")]
    public async Task The_migration_waits_for_a_table_before_it_does_any_work(string table, string mode)
    {
        var database = await NewReleasedDatabaseAsync();
        await using var oldNode = await OpenAsync(database);
        await using var observer = await OpenAsync(database);
        await using var newNode = await OpenAsync(database);
        await RunAsync(oldNode, $"BEGIN; LOCK TABLE {table} IN {mode} MODE");

        var migrating = MigrateAsync(newNode);
        object? created;
        while ((created = await RunAsync(observer, CreatedByWaiter)) is null)
        {
            Assert.False(migrating.IsCompleted);
        }

        await RunAsync(oldNode, "COMMIT");
        Assert.Equal(PostgresMigrator.NewestVersion - ReleasedSchema, await migrating);
        Assert.Equal(0L, created);
    }

    [Fact]
    public async Task A_script_may_run_longer_than_the_command_timeout()
    {
        var database = await NewReleasedDatabaseAsync();
        await using var connection = await OpenAsync(database + ";Command Timeout=1");

        // Stands in for the time that counting the messages of a large store takes.
        await RunAsync(
            connection,
            "CREATE FUNCTION delay() RETURNS trigger LANGUAGE plpgsql "
            + "AS 'BEGIN PERFORM pg_sleep(1.5); RETURN NULL; END'; "
            + "CREATE TRIGGER delay AFTER INSERT ON folder EXECUTE FUNCTION delay()");

        Assert.Equal(
            PostgresMigrator.NewestVersion - ReleasedSchema,
            await MigrateAsync(connection));
    }

    [Fact]
    public async Task An_index_that_the_administrator_began_to_build_in_advance_is_built_again()
    {
        var database = await NewReleasedDatabaseAsync();
        await using var oldNode = await OpenAsync(database);
        await using var connection = await OpenAsync(database);
        await RunAsync(oldNode, "BEGIN; LOCK TABLE message IN ROW EXCLUSIVE MODE");
        await RunAsync(connection, "SET lock_timeout = 50");
        await Assert.ThrowsAsync<PostgresException>(() => RunAsync(
            connection,
            "CREATE INDEX CONCURRENTLY message_folder ON message (mailbox, folder, uid) WHERE removed IS NULL"));
        await RunAsync(oldNode, "COMMIT");
        const string IsValid = "SELECT indisvalid FROM pg_index WHERE indexrelid = 'message_folder'::regclass";
        Assert.Equal(false, await RunAsync(connection, IsValid));

        await MigrateAsync(connection);

        Assert.Equal(true, await RunAsync(connection, IsValid));
    }

    private static Task<int> MigrateAsync(NpgsqlConnection connection) =>
        new PostgresMigrator(connection, "test", DateTimeOffset.UnixEpoch, NullLogger.Instance)
            .RunAsync(MigrationScript.ReadAll(), Token);

    private static async Task<string> NewReleasedDatabaseAsync()
    {
        var database = await PostgresServer.Shared.NewDatabaseAsync();
        await using var connection = await OpenAsync(database);
        var assembly = typeof(PostgresMigrator).Assembly;
        foreach (var script in assembly.GetManifestResourceNames().Order(StringComparer.Ordinal)
            .Where(name => name.StartsWith("Postgres/", StringComparison.Ordinal)).Take(ReleasedSchema))
        {
            using var reader = new StreamReader(assembly.GetManifestResourceStream(script)!);
            await RunAsync(connection, await reader.ReadToEndAsync(Token));
        }

        await RunAsync(connection, string.Create(
            CultureInfo.InvariantCulture,
            $"CREATE TABLE schema_version AS SELECT {ReleasedSchema} AS version, '' AS name, 0::bigint AS applied"));
        return database;
    }

    private static async Task<NpgsqlConnection> OpenAsync(string database)
    {
        var connection = new NpgsqlConnection(database + ";Pooling=false");
        await connection.OpenAsync(Token);
        return connection;
    }

    private static async Task<object?> RunAsync(NpgsqlConnection connection, string sql)
    {
        await using var command = new NpgsqlCommand(sql, connection);
        return await command.ExecuteScalarAsync(Token);
    }
}
