using MailCluster.Shared.Learning;

namespace MailCluster.Storage.Stores.Filters.Learning;

/// <summary>Counts the delivered mail of proved senders, in this period of 30 days and the two before it.</summary>
internal sealed class SenderVolumeStore(ISqlEngine engine, TimeProvider time)
{
    private const long PeriodMilliseconds = 30 * TimeSpan.MillisecondsPerDay;
    private const int Periods = 3;
    private const int BatchLookups = 200;
    private const long TrimmedMax = 1000;

    private const string Add = """
        INSERT INTO sender_volume (domain_hash, sender, period, copies) VALUES ($1, $2, $3, $4)
        ON CONFLICT (domain_hash, sender, period) DO UPDATE SET copies = sender_volume.copies + excluded.copies
        """;

    private const string Sums = """
        SELECT sender, domain_hash, CAST(sum(copies) AS bigint) FROM sender_volume
        WHERE domain_hash = $1 AND sender BETWEEN $2 AND $3 AND period + 0 >= $4 GROUP BY domain_hash, sender
        """;

    private const string Trim = """
        DELETE FROM sender_volume WHERE (domain_hash, sender, period) IN (
            SELECT domain_hash, sender, period FROM sender_volume WHERE period < $1 ORDER BY period LIMIT $2)
        """;

    private long Period => time.GetUtcNow().ToUnixTimeMilliseconds() / PeriodMilliseconds;

    private long FirstPeriod => Period - Periods + 1;

    /// <summary>All nodes write in the same order, so that their transactions cannot deadlock.</summary>
    public Task AddAsync(IEnumerable<KeyValuePair<JunkSender, long>> copies, CancellationToken cancellationToken)
    {
        var period = Period;
        var rows = copies.OrderBy(static each => (each.Key.Domain, each.Key.Address))
            .Select(each => new object?[] { each.Key.Domain, each.Key.Address, period, each.Value });
        return engine.WriteBookkeepingAsync(session => session.RunEachAsync(Add, rows), cancellationToken);
    }

    /// <summary>
    /// Reads the volumes of the reported senders. The other addresses of a domain are read only if it may be known for
    /// junk, so the number of reports bounds the result.
    /// </summary>
    public async Task<SenderVolumes> ReadAsync(Dictionary<JunkSender, int> reports, CancellationToken cancellationToken)
    {
        var first = FirstPeriod;
        Dictionary<JunkSender, long> copies = [];
        await AddSumsAsync(reports.Keys.Select(sender => Lookup(sender.Domain, sender.Address, sender.Address)))
            .ConfigureAwait(false);
        var suspects = copies.Keys.Where(sender =>
            sender.Address == 0 && copies[sender] <= reports[sender] * SenderReputation.CopiesPerReportMax).ToList();
        await AddSumsAsync(suspects.Select(sender => Lookup(sender.Domain, long.MinValue, long.MaxValue)))
            .ConfigureAwait(false);
        return new(first * PeriodMilliseconds, copies);

        SqlLookup<(JunkSender, long)> Lookup(long domain, long lowest, long highest) => new(
            Sums, static row => (new(row.Number(0), row.Number(1)), row.Number(2)), domain, lowest, highest, first);

        async Task AddSumsAsync(IEnumerable<SqlLookup<(JunkSender, long)>> lookups)
        {
            foreach (var batch in lookups.Chunk(BatchLookups))
            {
                await engine.LookUpAsync([.. batch], cancellationToken).ConfigureAwait(false);
                foreach (var (sender, sum) in batch.SelectMany(static lookup => lookup.Rows))
                {
                    copies[sender] = sum;
                }
            }
        }
    }

    /// <returns>True if there may be more to delete.</returns>
    public async Task<bool> TrimAsync(CancellationToken cancellationToken)
    {
        var deleted = await engine.WriteBookkeepingAsync(
            session => session.RunAsync(Trim, FirstPeriod, TrimmedMax), cancellationToken).ConfigureAwait(false);
        return deleted == TrimmedMax;
    }
}
