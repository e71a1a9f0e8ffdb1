using Npgsql;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

public sealed class PostgresLargeHostTests : IDisposable
{
    private readonly PostgresEngine _engine = new();

    public void Dispose() => _engine.Dispose();

    [Fact]
    public async Task The_totals_of_the_host_include_merged_and_unmerged_rows_of_tenants_only()
    {
        await _engine.ExecuteAsync("""
            INSERT INTO usage_total (month, scope, writer, users)
            VALUES (0, -1, 0, 1), (0, -2, 0, 20), (0, -2, 7, 300), (0, 1, 0, 4000), (0, 1, 7, 50000);
            UPDATE usage_total SET users = 5 WHERE scope = -1
            """);

        Assert.Equal(325L, await _engine.ExecuteAsync("SELECT sum(users)::bigint FROM host_usage WHERE month = 0"));
    }

    [Fact]
    public async Task The_checksum_of_certificates_follows_issue_renewal_and_removal()
    {
        await _engine.ExecuteAsync("""
            INSERT INTO certificate (domain, subject, folded, queue, due, version)
            SELECT n, n, n, 0, 0, n * 10 FROM generate_series(0, 4) n;
            UPDATE certificate SET version = 1000000008 WHERE domain = 1;
            UPDATE certificate SET domain = -2 WHERE domain = 2;
            DELETE FROM certificate WHERE domain = 3
            """);

        Assert.Equal(
            "2 41", await _engine.ExecuteAsync("SELECT certificates || ' ' || versions FROM certificate_checksum"));
    }

    [Fact]
    public async Task Large_tables_get_autovacuum_settings_unless_they_are_tuned_or_being_vacuumed()
    {
        var token = TestContext.Current.CancellationToken;
        await using var store = await _engine.OpenPostgresAsync(TimeProvider.System);
        await _engine.ExecuteAsync("ALTER TABLE audit SET (autovacuum_vacuum_scale_factor = 0.5)");
        await using var source = NpgsqlDataSource.Create(await _engine.ConnectionAsync());
        await using var vacuum = await source.OpenConnectionAsync(token);
        await using var command = new NpgsqlCommand("BEGIN; LOCK greylist IN SHARE UPDATE EXCLUSIVE MODE", vacuum);
        await command.ExecuteNonQueryAsync(token);

        await _engine.SweepAsync(store);

        Assert.Equal(
            ["audit 0.5", "body_chunk_7 0.01", "message 0.01", "spool 0.02"],
            await _engine.QueryAsync("""
                SELECT relname || ' ' || option_value FROM pg_class, pg_options_to_table(reloptions)
                WHERE relname IN ('audit', 'body_chunk_7', 'greylist', 'message', 'spool')
                    AND option_name = 'autovacuum_vacuum_scale_factor' ORDER BY 1
                """));
    }
}
