using System.Globalization;
using MailCluster.Storage.Postgres;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

public sealed class PostgresSpoolCountTests
{
    [Theory]
    [InlineData(9_999, 9_999)]
    [InlineData(25_000, 10_000)]
    public async Task The_health_check_reads_at_most_10_000_rows_of_the_spool(long rows, long read)
    {
        using var engine = new PostgresEngine();
        await engine.ExecuteAsync(string.Create(
            CultureInfo.InvariantCulture,
            $"""
            INSERT INTO spool (id, shard, local, body, octets, wire_octets, sender, recipient, queued, next_attempt)
            SELECT n, 0, false, n, 1, 1, '', 'a@far.test', 0, 0 FROM generate_series(1, {rows}) n
            """));
        await engine.ExecuteAsync("ANALYZE spool");

        var plan = (string)(await engine.ExecuteAsync($"EXPLAIN (ANALYZE, FORMAT YAML) {SpoolCount.Query}"))!;

        Assert.Matches($@"Relation Name: ""spool""(?s:.)*?Actual Rows: {read}\b", plan);
        Assert.DoesNotContain("Actual Rows: 25000", plan, StringComparison.Ordinal);
        Assert.InRange((long)(await engine.ExecuteAsync(SpoolCount.Query))!, rows, rows == read ? rows : rows * 2);
    }
}
