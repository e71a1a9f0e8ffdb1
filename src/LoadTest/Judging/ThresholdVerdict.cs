using System.Globalization;
using MailCluster.LoadTest.Measuring;
using MailCluster.LoadTest.Results;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest.Judging;

/// <summary>A threshold, applied to one client group.</summary>
/// <param name="Attempts">The number of operations or commands, whether or not they succeeded.</param>
/// <param name="Value">The measured value in the unit of the limit, or null if there was nothing to measure.</param>
internal sealed record ThresholdVerdict(Threshold Threshold, long Attempts, double? Value)
{
    /// <summary>A threshold without a value fails, because it would otherwise pass when nothing works.</summary>
    public bool Passed => Value <= Threshold.Limit;

    /// <summary>Names the threshold, such as "readers RETR p99 &lt;= 200 ms".</summary>
    public string Name
    {
        get
        {
            string?[] words = [Threshold.Client, Threshold.Command, Threshold.Metric.ToString().ToLowerInvariant()];
            return $"{string.Join(' ', words.OfType<string>())} <= {Say(Threshold.Limit)}";
        }
    }

    public string Measured => Value is { } value ? $"it was {Say(value)}" : "there was nothing to measure";

    public static List<ThresholdVerdict> Of(
        IEnumerable<Threshold> thresholds, IReadOnlyList<OperationTotal> operations,
        IReadOnlyList<CommandTotal> commands)
    {
        var verdicts = new List<ThresholdVerdict>();
        foreach (var threshold in thresholds)
        {
            var measured = operations
                .Where(group => threshold.Client is null ? group.Kind.IsOrdinary() : group.Client == threshold.Client)
                .Select(group => Measure(threshold with { Client = group.Client }, group, commands))
                .Where(verdict => verdict.Attempts > 0)
                .ToList();
            verdicts.AddRange(measured.Count > 0 ? measured : [new ThresholdVerdict(threshold, 0, null)]);
        }

        return verdicts;
    }

    private static ThresholdVerdict Measure(
        Threshold threshold, OperationTotal group, IReadOnlyList<CommandTotal> commands)
    {
        if (threshold.Command is null)
        {
            return Measure(threshold, group.Arrived, group.Latency);
        }

        var command = commands.FirstOrDefault(one => one.Client == group.Client && one.Command == threshold.Command);
        return command is null
            ? new ThresholdVerdict(threshold, 0, null)
            : Measure(threshold, command.Latency.Count + command.Failed, command.Latency);
    }

    private static ThresholdVerdict Measure(Threshold threshold, long attempts, LatencyHistogram successes)
    {
        if (threshold.Metric == Metric.Errors && attempts > 0)
        {
            return new ThresholdVerdict(threshold, attempts, (attempts - successes.Count) / (double)attempts);
        }

        var share = threshold.Metric switch
        {
            Metric.P50 => 0.5,
            Metric.P90 => 0.9,
            Metric.P95 => 0.95,
            Metric.P99 => 0.99,
            Metric.P999 => 0.999,
            _ => 1,
        };
        double? milliseconds = successes.Count == 0 ? null : successes.Percentile(share) / 1000.0;
        return new ThresholdVerdict(threshold, attempts, milliseconds);
    }

    private string Say(double value) => Threshold.Metric == Metric.Errors
        ? string.Create(CultureInfo.InvariantCulture, $"{value * 100:0.#####} %")
        : string.Create(CultureInfo.InvariantCulture, $"{value:0.###} ms");
}
