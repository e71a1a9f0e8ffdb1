using MailCluster.LoadTest.Measuring;
using MailCluster.LoadTest.Results;
using static System.FormattableString;

namespace MailCluster.LoadTest.Combining;

/// <summary>Adds the parts of a run up to the result that one generator would have had.</summary>
internal static class ResultMerge
{
    /// <summary>Starts that are at most this many seconds apart count as simultaneous.</summary>
    private const double DelayIgnored = 1;

    /// <summary>A part that is later by more than this share of the duration makes the run incomplete.</summary>
    private const double DelayShareMax = 0.1;

    /// <param name="check">The delivery check of all parts.</param>
    public static LoadResult Of(PartSet set, MergedCheck check)
    {
        var results = set.Parts.Select(part => part.Contents).ToArray();
        if (set.Count == 1)
        {
            return results[0] with { Verdict = check.Verdict, CheckFault = check.Fault };
        }

        var faults = Faults(set).ToArray();
        return new LoadResult
        {
            Scenario = results[0].Scenario,
            Run = string.Join('+', results.Select(result => result.Run)),
            Started = set.Started,
            LedgerPath = string.Join(", ", results.Select(result => result.LedgerPath)),
            Operations = Add(results.SelectMany(result => result.Operations)),
            Commands = Add(results.SelectMany(result => result.Commands), results[0].Operations),
            Steps = Add(results.SelectMany(result => result.Steps)),
            Reasons = Add(results.SelectMany(result => result.Reasons)),
            Seconds = TimelineMerge.Of(set),
            Happenings = [.. set.Parts.SelectMany(part => Events(set, part)).OrderBy(happening => happening.At)],
            Contradictions = [.. Labelled(set, result => result.Contradictions)],
            Bottlenecks = [.. Labelled(set, result => result.Bottlenecks), .. LateStarts(set)],

            // Each generator watches the same servers. The maximum is NaN only if all values are.
            ServerCpuSeconds = results.Max(result => result.ServerCpuSeconds),
            Rest = results.Max(result => result.Rest),
            IsInterrupted = results.Any(result => result.IsInterrupted),
            Fault = faults.Length == 0 ? null : string.Join(' ', faults),
            Verdict = check.Verdict,
            CheckFault = check.Fault,
        };
    }

    /// <summary>Returns the reasons why the server did not get the scenario's whole load.</summary>
    private static IEnumerable<string> Faults(PartSet set)
    {
        foreach (var index in set.Missing)
        {
            yield return $"Part {index} has no result.";
        }

        foreach (var part in set.Parts)
        {
            if (part.Contents.Fault is { } fault)
            {
                yield return $"Part {part.Index}: {fault}";
            }
            else if (part.Contents.IsInterrupted)
            {
                yield return $"Part {part.Index} was interrupted.";
            }

            var delay = set.DelayOf(part);
            if (delay > Math.Max(DelayIgnored, part.Contents.Scenario.Duration.TotalSeconds * DelayShareMax))
            {
                yield return Invariant($"Part {part.Index} started {delay:0.#} s late.");
            }
        }
    }

    private static IEnumerable<string> LateStarts(PartSet set) => set.Parts
        .Where(part => set.DelayOf(part) > DelayIgnored)
        .Select(part => Invariant($"Part {part.Index} started {set.DelayOf(part):0.#} s after the first, ")
            + "so the load was lower at both ends of the run. Give all generators the same, later --start-at.");

    private static IEnumerable<string> Labelled(PartSet set, Func<LoadResult, IEnumerable<string>> texts) =>
        set.Parts.SelectMany(part => texts(part.Contents).Select(text => $"Part {part.Index}: {text}"));

    private static IEnumerable<(double At, string Text)> Events(PartSet set, PartFile part) =>
        part.Contents.Happenings.Select(one => (one.At + set.DelayOf(part), $"part {part.Index}: {one.Text}"));

    private static OperationTotal[] Add(IEnumerable<OperationTotal> operations) =>
    [
        .. operations.GroupBy(operation => operation.Client).Select(group => new OperationTotal(
            group.Key,
            group.First().Kind,
            group.Sum(one => one.Arrived),
            group.Sum(one => one.Done),
            group.Sum(one => one.Failed),
            group.Sum(one => one.NotBegun),
            group.Sum(one => one.LeftOver),
            group.Sum(one => one.Octets),
            Add(group.Select(one => one.Latency)))),
    ];

    /// <param name="groups">The client groups, in the order in which their commands are listed.</param>
    private static CommandTotal[] Add(IEnumerable<CommandTotal> commands, IEnumerable<OperationTotal> groups)
    {
        var byClient = commands.ToLookup(command => command.Client);
        return
        [
            .. groups.SelectMany(group => byClient[group.Client])
                .GroupBy(command => (command.Client, command.Command))
                .Select(same => same.First() with
                {
                    Failed = same.Sum(one => one.Failed),
                    Latency = Add(same.Select(one => one.Latency)),
                }),
        ];
    }

    private static StepTotal[] Add(IEnumerable<StepTotal> steps) =>
    [
        .. steps.GroupBy(step => step.Number).OrderBy(same => same.Key).Select(same => same.First() with
        {
            To = same.Max(step => step.To),
            Operations = Add(same.SelectMany(step => step.Operations)),
        }),
    ];

    private static ReasonCount[] Add(IEnumerable<ReasonCount> reasons) =>
    [
        .. reasons.GroupBy(reason => reason with { Count = 0 })
            .Select(same => same.Key with { Count = same.Sum(reason => reason.Count) })
            .OrderByDescending(reason => reason.Count),
    ];

    private static LatencyHistogram Add(IEnumerable<LatencyHistogram> histograms)
    {
        var sum = new LatencyHistogram();
        foreach (var histogram in histograms)
        {
            sum.Add(histogram);
        }

        return sum;
    }
}
