using MailCluster.LoadTest.Combining;
using MailCluster.LoadTest.Ledgers;
using MailCluster.LoadTest.Measuring;
using MailCluster.LoadTest.Results;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest.Tests;

/// <summary>Makes the results of a run of 20 seconds, in which each operation takes the same time.</summary>
internal static class SampleResults
{
    public const int Seconds = 20;

    public static readonly DateTimeOffset Start = new(2030, 1, 31, 14, 0, 0, TimeSpan.Zero);

    public static readonly Scenario Scenario = ScenarioFile.Parse(
        """
        {
          "name": "sample", "duration": "20s",
          "clients": [{ "kind": "inbound", "name": "<mx>", "arrivals": { "rate": 100 } }],
          "thresholds": [{ "p99": "100ms" }]
        }
        """,
        "sample");

    public static LoadResult Whole(int perSecond = 50, int milliseconds = 10)
    {
        var second = Latency(perSecond, milliseconds);
        var row = new OperationSecond("<mx>", perSecond, perSecond, 0, 1, 0, second.Max, second.Max, second.Max)
        {
            Latencies = [.. second.Recorded()],
        };
        var total = Total(perSecond * Seconds, milliseconds);
        var half = Total(perSecond * Seconds / 2, milliseconds);
        return new LoadResult
        {
            Scenario = Scenario,
            Run = $"run{perSecond}x{milliseconds}",
            Started = Start,
            LedgerPath = "run.ledger",
            Operations = [total],
            Commands = [new CommandTotal("<mx>", "RCPT", 0, total.Latency)],
            Steps = [new StepTotal(1, 0, 10, [half]), new StepTotal(2, 10, 20, [half])],
            Reasons = [new ReasonCount("<mx>", "RCPT", "452", 3)],
            Seconds = [.. Enumerable.Range(1, Seconds).Select(at => new RunSecond(at, [row], 7, 0.5, 0, 1.5, 4096))],
            Happenings = [],
            Bottlenecks = [],
            ServerCpuSeconds = 30,
            Verdict = Verdict(0),
        };
    }

    public static LoadResult Part(int index, int perSecond = 50, int milliseconds = 10) =>
        Whole(perSecond, milliseconds) with { Part = new RunPart(index, 2), Run = $"run{index}" };

    public static PartSet Set(params LoadResult[] parts) =>
        PartSet.Of([.. parts.Select((part, at) => new PartFile($"file{at}.json", part))]);

    public static LoadResult Merge(params LoadResult[] parts)
    {
        var set = Set(parts);
        return ResultMerge.Of(set, MergedCheck.Recorded(set));
    }

    public static LedgerVerdict Verdict(int lost) => new()
    {
        Path = "run.ledger", Acknowledged = 1000, Copies = 1000, Removed = 0, Found = 1000 - lost, InSpool = 0,
        Undecided = 0, Unacknowledged = 0, RunFinished = true, FindingCount = lost,
        Counts = new Dictionary<FindingKind, long> { [FindingKind.Lost] = lost },
        Findings = [.. Enumerable.Range(0, lost).Select(number => new Finding(FindingKind.Lost, "a", number, "lost"))],
    };

    private static OperationTotal Total(int count, int milliseconds) =>
        new("<mx>", ClientKind.Inbound, count, count, 0, 0, 0, 0, Latency(count, milliseconds));

    private static LatencyHistogram Latency(int count, int milliseconds)
    {
        var latency = new LatencyHistogram();
        for (var index = 0; index < count; index++)
        {
            latency.Record(milliseconds * 1_000_000L);
        }

        return latency;
    }
}
