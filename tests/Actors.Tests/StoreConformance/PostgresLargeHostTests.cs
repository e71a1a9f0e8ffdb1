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

    [Theory]
    [InlineData("message", "0.01")]
    [InlineData("body_chunk_7", "0.01")]
    [InlineData("spool", "0.02")]
    public async Task A_large_table_is_vacuumed_before_much_of_it_is_dead(string table, string share) =>
        Assert.Contains(
            $"autovacuum_vacuum_scale_factor={share}",
            (string[])(await _engine.ExecuteAsync(
                $"SELECT reloptions FROM pg_class WHERE oid = '{table}'::regclass"))!);
}
