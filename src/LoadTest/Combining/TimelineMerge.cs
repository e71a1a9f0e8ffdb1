using MailCluster.LoadTest.Measuring;

namespace MailCluster.LoadTest.Combining;

/// <summary>Adds up the samples that the parts of a run took in the same second.</summary>
internal static class TimelineMerge
{
    public static List<RunSecond> Of(PartSet set)
    {
        var samples = set.Parts.SelectMany(part => Numbered(part.Contents.Seconds, Math.Round(set.DelayOf(part))));
        var seconds = new List<RunSecond>();
        var at = 0.0;
        foreach (var same in samples.GroupBy(one => one.Number, one => one.Sample).OrderBy(same => same.Key))
        {
            at = Math.Max(at, same.Max(sample => sample.At));
            seconds.Add(Add([.. same], at));
        }

        return seconds;
    }

    /// <summary>A generator that stalls skips seconds, and its last sample can follow the previous at once.</summary>
    private static IEnumerable<(double Number, RunSecond Sample)> Numbered(IEnumerable<RunSecond> samples, double delay)
    {
        var number = 0.0;
        foreach (var sample in samples)
        {
            var at = sample.At + delay;
            number = Math.Max(number + 1, Math.Round(at));
            yield return (number, sample with { At = at });
        }
    }

    /// <summary>The CPU use is that of the busiest generator. All of them watch the same servers.</summary>
    private static RunSecond Add(RunSecond[] samples, double at) => new(
        at,
        [.. samples.SelectMany(sample => sample.Operations).GroupBy(row => row.Client).Select(Add)],
        samples.Sum(sample => sample.OpenConnections),
        samples.Max(sample => sample.Busy),
        samples.Max(sample => sample.Lag),
        samples.Max(sample => sample.ServerCpu),
        samples.Max(sample => sample.ServerMemory));

    private static OperationSecond Add(IGrouping<string, OperationSecond> rows)
    {
        var buckets = rows.Where(row => !row.Latencies.IsDefault).SelectMany(row => row.Latencies);
        var latency = LatencyHistogram.From(buckets, 0, rows.Max(row => row.Max));
        return new OperationSecond(
            rows.Key,
            rows.Sum(row => row.Arrived),
            rows.Sum(row => row.Done),
            rows.Sum(row => row.Failed),
            rows.Sum(row => row.InFlight),
            rows.Sum(row => row.Octets),
            latency.Percentile(0.5),
            latency.Percentile(0.99),
            latency.Max)
        {
            Latencies = [.. latency.Recorded()],
            Refused = rows.Sum(row => row.Refused),

            // Refusals have no histogram, so this is an upper bound.
            RefusedP99 = rows.Max(row => row.RefusedP99),
            RefusedMax = rows.Max(row => row.RefusedMax),
        };
    }
}
