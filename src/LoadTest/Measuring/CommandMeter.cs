using MailCluster.LoadTest.Results;

namespace MailCluster.LoadTest.Measuring;

/// <summary>Times the commands of one client group. A command belongs to the step in which it ends.</summary>
internal sealed class CommandMeter(string client, StepSchedule steps)
{
    private static readonly Stage[] Stages = Enum.GetValues<Stage>();

    private readonly Counts?[,] _counts = new Counts?[steps.Count, Stages.Length];

    /// <summary>The names of all commands, as results and thresholds spell them.</summary>
    public static IEnumerable<string> Names => Stages.Select(NameOf);

    public long Now => steps.Now;

    public void Record(Stage stage, bool succeeded, long nanoseconds)
    {
        var counts = _counts[steps.StepAt(steps.Now), (int)stage] ??= new Counts();
        if (succeeded)
        {
            counts.Latency.Record(nanoseconds);
        }
        else
        {
            counts.Failed++;
        }
    }

    public IEnumerable<CommandTotal> Totals() => Totals(0, steps.Count);

    /// <summary>Adds up a range of steps. Commands that were not used are left out.</summary>
    public IEnumerable<CommandTotal> Totals(int firstStep, int stepCount)
    {
        foreach (var stage in Stages)
        {
            var used = Enumerable.Range(firstStep, stepCount)
                .Select(step => _counts[step, (int)stage]).OfType<Counts>().ToList();
            if (used.Count == 0)
            {
                continue;
            }

            var latency = new LatencyHistogram();
            foreach (var counts in used)
            {
                latency.Add(counts.Latency);
            }

            yield return new CommandTotal(client, NameOf(stage), used.Sum(counts => counts.Failed), latency);
        }
    }

    private static string NameOf(Stage stage) => stage.ToString().ToUpperInvariant();

    private sealed class Counts
    {
        public long Failed { get; set; }

        public LatencyHistogram Latency { get; } = new();
    }
}
