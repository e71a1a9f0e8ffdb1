using MailCluster.Storage.Postgres;
using Npgsql;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

public sealed class PostgresOnlineMigrationTests : IDisposable
{
    private const string Builder =
        "FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'virtualxid'";

    private readonly PostgresEngine _engine = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _engine.Dispose();

    [Fact]
    public async Task A_script_that_waits_for_a_dump_names_it_and_keeps_no_table_locked()
    {
        await using var dump = await OpenAsync();
        await Sql.RunAsync(dump, "SET application_name = dump; BEGIN; LOCK spool IN ACCESS SHARE MODE", Token);

        var migrating = MigrateAsync(
            "ALTER TABLE node ADD COLUMN added text",
            """
            CREATE FUNCTION added() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NULL; END $$;
            CREATE TRIGGER added AFTER INSERT ON account EXECUTE FUNCTION added();
            ALTER TABLE spool ADD COLUMN added text;
            """);
        while (!_engine.Log.ToString().Contains("(dump)", StringComparison.Ordinal) && !migrating.IsCompleted)
        {
            await _engine.ExecuteAsync("SELECT 1 FROM spool");
        }

        await _engine.ExecuteAsync("UPDATE node SET added = ''; DELETE FROM account; DELETE FROM spool");
        Assert.False(migrating.IsCompleted);
        await Sql.RunAsync(dump, "COMMIT", Token);
        Assert.Equal(2, await migrating);
    }

    [Fact]
    public async Task An_index_build_blocks_no_write_and_another_node_repeats_it_after_a_crash()
    {
        const string Script =
            "CREATE INDEX CONCURRENTLY one ON node (address); CREATE INDEX CONCURRENTLY two ON spool (id)";
        await using var writer = await OpenAsync();
        await Sql.RunAsync(writer, "BEGIN; LOCK spool IN ROW EXCLUSIVE MODE", Token);
        var first = MigrateAsync(Script);
        while (await _engine.ExecuteAsync($"SELECT pid {Builder} AND query LIKE '%two%'") is null)
        {
            Assert.False(first.IsCompleted);
        }

        await _engine.ExecuteAsync("DELETE FROM spool");
        var others = Task.WhenAll(MigrateAsync(Script), MigrateAsync(Script));
        await _engine.ExecuteAsync($"SELECT pg_terminate_backend(pid) {Builder}");
        await Assert.ThrowsAnyAsync<NpgsqlException>(() => first);
        await Sql.RunAsync(writer, "COMMIT", Token);

        Assert.Equal(1, (await others).Sum());
        Assert.Equal(
            true, await _engine.ExecuteAsync("SELECT indisvalid FROM pg_index WHERE indexrelid = 'two'::regclass"));
        Assert.DoesNotContain("Warning", _engine.Log.ToString(), StringComparison.Ordinal);
    }

    private async Task<int> MigrateAsync(params string[] added)
    {
        await using var connection = await OpenAsync();
        return await new PostgresMigrator(connection, "test", DateTimeOffset.UnixEpoch, _engine.Log)
            .RunAsync([.. added.Select((text, at) => new MigrationScript(9000 + at, "added", text))], Token);
    }

    private async Task<NpgsqlConnection> OpenAsync()
    {
        var connection = new NpgsqlConnection(await _engine.ConnectionAsync() + ";Pooling=false");
        await connection.OpenAsync(Token);
        return connection;
    }
}
