using MailCluster.LoadTest.Judging;
using MailCluster.LoadTest.Measuring;
using MailCluster.LoadTest.Results;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest.Combining;

/// <summary>The quantities that are compared.</summary>
internal enum Measure
{
    PerSecond,
    ErrorPercent,
    P50,
    P99,
    Capacity,
    ServerCpuPerOperation,
}

/// <summary>Identifies one figure of a result. Those of the whole run have no client.</summary>
internal readonly record struct Figure(string? Client, string? Command, int? Step, Measure Measure);

/// <summary>A figure in both runs. A value is null if that run did not measure it. Times are in milliseconds.</summary>
internal sealed record FigureChange(Figure Figure, double? Before, double? After);

/// <summary>Two results side by side. Groups and commands are matched by name, and steps by number.</summary>
internal sealed record Comparison(string BeforeName, LoadResult Before, string AfterName, LoadResult After)
{
    /// <summary>Returns the figures that at least one of the runs has.</summary>
    public List<FigureChange> Changes()
    {
        var before = Figures(Before).ToLookup(one => one.Figure, one => one.Value);
        var after = Figures(After).ToLookup(one => one.Figure, one => one.Value);
        return
        [
            .. after.Select(one => one.Key).Union(before.Select(one => one.Key))
                .Select(key => new FigureChange(key, before[key].FirstOrDefault(), after[key].FirstOrDefault()))
                .Where(change => change.Before is not null || change.After is not null),
        ];
    }

    /// <summary>Returns the reasons why a change may not be due to the server.</summary>
    public List<string> Warnings()
    {
        var warnings = new List<string>();
        if (Before.Run == After.Run)
        {
            warnings.Add("Both files are results of the same run.");
        }

        var differences = ScenarioDifference.Between(Before.Scenario, After.Scenario);
        if (differences.Count > 0)
        {
            warnings.Add($"The scenarios differ in: {string.Join(", ", differences)}.");
        }

        warnings.AddRange(Warnings(BeforeName, Before));
        warnings.AddRange(Warnings(AfterName, After));
        return warnings;
    }

    /// <summary>Returns two lines, which name the runs and say whether they passed.</summary>
    public string[] Summaries() => [Summary("Before", BeforeName, Before), Summary("After", AfterName, After)];

    private static string Summary(string role, string name, LoadResult result)
    {
        var failures = Judgement.Of(result).Failures().Select(failure => failure.Text).ToArray();
        var verdict = failures.Length == 0 ? "passed." : $"failed. {string.Join(' ', failures)}";
        return FormattableString.Invariant($"{role}: {name}, started {result.Started:u}, {verdict}");
    }

    private static IEnumerable<string> Warnings(string name, LoadResult result)
    {
        if (result.Part.Count > 1)
        {
            yield return $"{name} is only one of {result.Part.Count} parts. Merge them with load-merge first.";
        }

        if (result.IsInterrupted || result.Fault is not null)
        {
            yield return $"{name} is the result of an incomplete run.";
        }

        foreach (var bottleneck in result.Bottlenecks)
        {
            yield return $"{name}: {bottleneck}";
        }
    }

    private static IEnumerable<(Figure Figure, double? Value)> Figures(LoadResult result)
    {
        var groups = result.Operations.SelectMany(group => Figures(group, null, result.PerSecond(group.Done)));
        var steps = result.Steps.SelectMany(step =>
            step.Operations.SelectMany(group => Figures(group, step.Number, step.PerSecond(group.Done))));
        return [.. Totals(result), .. groups, .. result.Commands.SelectMany(Figures), .. steps];
    }

    private static IEnumerable<(Figure Figure, double? Value)> Totals(LoadResult result)
    {
        if (result.Capacity is { Step: > 0 } capacity)
        {
            yield return (new Figure(null, null, null, Measure.Capacity), capacity.Rate);
        }

        var done = result.Operations.Where(group => group.Kind.IsOrdinary()).Sum(group => group.Done);
        if (done > 0 && !double.IsNaN(result.ServerCpuSeconds))
        {
            var milliseconds = result.ServerCpuSeconds * 1000 / done;
            yield return (new Figure(null, null, null, Measure.ServerCpuPerOperation), milliseconds);
        }
    }

    private static IEnumerable<(Figure Figure, double? Value)> Figures(OperationTotal group, int? step, double rate)
    {
        var figure = new Figure(group.Client, null, step, Measure.PerSecond);
        return [(figure, rate), .. Quality(figure, group.Arrived, group.Latency)];
    }

    private static IEnumerable<(Figure Figure, double? Value)> Figures(CommandTotal command) => Quality(
        new Figure(command.Client, command.Command, null, default), command.Latency.Count + command.Failed,
        command.Latency);

    private static IEnumerable<(Figure Figure, double? Value)> Quality(
        Figure figure, long attempts, LatencyHistogram successes)
    {
        if (attempts > 0)
        {
            var percent = 100.0 * (attempts - successes.Count) / attempts;
            yield return (figure with { Measure = Measure.ErrorPercent }, percent);
        }

        var hasTimes = successes.Count > 0;
        yield return (figure with { Measure = Measure.P50 }, hasTimes ? successes.Percentile(0.5) / 1000.0 : null);
        yield return (figure with { Measure = Measure.P99 }, hasTimes ? successes.Percentile(0.99) / 1000.0 : null);
    }
}
