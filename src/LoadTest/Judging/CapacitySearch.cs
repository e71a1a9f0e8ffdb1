using MailCluster.LoadTest.Results;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest.Judging;

/// <summary>Judges the steps of a rising rate in turn, until one fails a threshold.</summary>
internal sealed class CapacitySearch(Scenario scenario)
{
    /// <summary>The last step has about 1,000 times the rate of the first.</summary>
    public const int Steps = 32;

    public const double Growth = 1.25;

    private static readonly Threshold DefaultErrors = new(null, null, Metric.Errors, 0.01);
    private static readonly Threshold DefaultLatency = new(null, null, Metric.P99, 2000);

    public Capacity Capacity { get; private set; } = new(0, 0, 0, []);

    public bool HasFailed => Capacity.Failures.Count > 0;

    /// <summary>The index of the step to judge next.</summary>
    public int NextStep => Capacity.Step;

    /// <summary>The seconds after the end of a step from which its open operations count as errors.</summary>
    public double Patience { get; } = scenario.Thresholds
        .Where(threshold => threshold.Metric != Metric.Errors)
        .Select(threshold => threshold.Limit / 1000)
        .Append(scenario.Duration.TotalSeconds / Steps)
        .Max();

    /// <summary>Turns a scenario into a ramp that starts at each group's first rate.</summary>
    public static Scenario Ramp(Scenario scenario, TimeSpan step)
    {
        if (scenario.Concurrency > 0)
        {
            throw new LoadFaultException(
                "--find-capacity cannot raise the rate while \"concurrency\" skips arrivals. Remove that key.");
        }

        var groups = scenario.Clients.Where(client => client.Arrivals is not null && client.Kind.IsOrdinary()).ToList();
        if (groups.Count == 0)
        {
            throw new LoadFaultException("--find-capacity needs a group of ordinary clients with \"arrivals\".");
        }

        var thresholds = scenario.Thresholds;
        foreach (var client in groups)
        {
            var limitsErrors = thresholds.Any(threshold => threshold is { Metric: Metric.Errors, Command: null }
                && (threshold.Client ?? client.Name) == client.Name);
            if (!limitsErrors)
            {
                thresholds = thresholds.Add(DefaultErrors with { Client = client.Name });
            }
        }

        if (thresholds.All(threshold => threshold.Metric == Metric.Errors))
        {
            thresholds = thresholds.Add(DefaultLatency);
        }

        return scenario with
        {
            FindsCapacity = true,
            Duration = step * Steps,
            Thresholds = thresholds,
            Clients = [.. scenario.Clients.Select(client => client with { Arrivals = Ramp(client, step) })],
        };
    }

    /// <summary>Judges the next step, and returns a line that says how it went.</summary>
    public string Judge(StepTotal step, IReadOnlyList<CommandTotal> commands)
    {
        // A step may be too short for a rare command or client, which says nothing about the server.
        var verdicts = ThresholdVerdict.Of(scenario.Thresholds, step.Operations, commands)
            .Where(verdict => verdict.Attempts > 0);
        var judgement = new Judgement(
            [.. Judgement.Successes(scenario, step.Operations), .. verdicts.Select(Judgement.Of)]);
        if (!judgement.Passed)
        {
            Capacity = Capacity with { Failures = [.. judgement.Failures().Select(failure => failure.Text)] };
            return $"step {step.Number} failed, so no more clients start";
        }

        var rate = step.PerSecond(step.Operations.Where(group => group.Kind.IsOrdinary()).Sum(group => group.Done));
        Capacity = new Capacity(step.Number, rate, Math.Pow(Growth, step.Number - 1), []);
        return FormattableString.Invariant($"step {step.Number} passed with {rate:N1} operations per second");
    }

    /// <summary>Hostile and slow clients keep their first rate, because the capacity does not count them.</summary>
    private static ArrivalPlan? Ramp(ClientPlan client, TimeSpan step)
    {
        if (client.Arrivals is not { } plan)
        {
            return null;
        }

        var first = plan.Steps.First(given => given.Rate > 0).Rate;
        var growth = client.Kind.IsOrdinary() ? Growth : 1;
        var rates = Enumerable.Range(0, Steps).Select(index => first * Math.Pow(growth, index));
        return plan with { Steps = [.. rates.Select(rate => new ArrivalStep(step, rate))] };
    }
}
