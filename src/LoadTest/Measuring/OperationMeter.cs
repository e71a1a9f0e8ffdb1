using System.Collections.Immutable;

namespace MailCluster.LoadTest.Measuring;

/// <summary>Counts the operations (messages or sessions) of one client plan. Used only on the event loop.</summary>
internal sealed class OperationMeter(string name, StepSchedule steps)
{
    private const int ReasonsMax = 100;

    private readonly LatencyHistogram _second = new();
    private readonly LatencyHistogram _secondRefused = new();
    private readonly Dictionary<(Stage Stage, int Code, Loops.ConnectionEnd End), long> _reasons = [];
    private readonly StepCounts?[] _steps = new StepCounts?[steps.Count];
    private StepCounts? _arriving;
    private long _doneBefore;
    private long _failedBefore;
    private long _begunBefore;
    private long _octetsBefore;

    public string Name => name;

    public LatencyHistogram Latency { get; } = new();

    public CommandMeter Commands { get; } = new(name, steps);

    /// <summary>The number of scheduled operations, including those that could not start.</summary>
    public long Arrived { get; private set; }

    public long DoneCount { get; private set; }

    public long FailedCount { get; private set; }

    /// <summary>Operations that were not started because the plan's concurrency limit was reached.</summary>
    public long NotBegun { get; private set; }

    public long Octets { get; private set; }

    public int InFlight { get; private set; }

    public bool HasUnsampled => DoneCount != _doneBefore || FailedCount != _failedBefore || Arrived != _begunBefore;

    public void Arrive() => Arrived++;

    /// <summary>Counts a scheduled operation, also in its step.</summary>
    public void Arrive(long intended)
    {
        Arrived++;
        _arriving = Step(steps.StepAt(intended));
        _arriving.Arrived++;
    }

    public StepCounts Step(int index) => _steps[index] ??= new StepCounts();

    /// <summary>Starts an operation. At the concurrency limit, counts it as not begun and returns false.</summary>
    public bool TryBegin(int inFlightMax)
    {
        if (InFlight >= inFlightMax)
        {
            NotBegun++;
            _arriving!.NotBegun++;
            return false;
        }

        InFlight++;
        return true;
    }

    public void Begin() => InFlight++;

    /// <summary>Records an operation as completed or failed.</summary>
    /// <param name="nanoseconds">The time since its scheduled start.</param>
    public void End(Outcome outcome, long nanoseconds, long octets = 0)
    {
        if (outcome.IsDone)
        {
            Done(nanoseconds, octets);
        }
        else
        {
            Fail(outcome, nanoseconds);
        }
    }

    public void Done(long nanoseconds, long octets)
    {
        InFlight--;
        DoneCount++;
        Octets += octets;
        Latency.Record(nanoseconds);
        _second.Record(nanoseconds);
        if (StepOf(nanoseconds) is { } step)
        {
            step.Octets += octets;
            step.Latency.Record(nanoseconds);
        }
    }

    /// <param name="nanoseconds">
    /// The time since the scheduled start. It measures how long a client waits to be rejected at the greeting.
    /// </param>
    public void Fail(Outcome outcome, long nanoseconds)
    {
        InFlight--;
        FailedCount++;
        Note(outcome);
        StepOf(nanoseconds)?.Failed += 1;
        if (outcome.IsRejected && nanoseconds > 0)
        {
            _secondRefused.Record(nanoseconds);
        }
    }

    /// <summary>Counts an error reason without counting an operation as failed.</summary>
    public void Note(Outcome outcome)
    {
        var key = (outcome.Stage, outcome.Code, outcome.End);
        if (_reasons.TryGetValue(key, out var count) || _reasons.Count < ReasonsMax)
        {
            _reasons[key] = count + 1;
        }
    }

    /// <summary>Drops an operation that the end of the run interrupted. It is neither completed nor failed.</summary>
    public void Leave() => InFlight--;

    public IEnumerable<ReasonCount> Reasons => _reasons
        .Select(entry => new ReasonCount(
            name, entry.Key.Stage.ToString().ToUpperInvariant(),
            new Outcome(entry.Key.Stage, entry.Key.Code, entry.Key.End).Reason, entry.Value))
        .OrderByDescending(reason => reason.Count);

    /// <summary>Returns the statistics since the previous call.</summary>
    public OperationSecond EndSecond()
    {
        var row = new OperationSecond(
            name, Arrived - _begunBefore, DoneCount - _doneBefore, FailedCount - _failedBefore, InFlight,
            Octets - _octetsBefore, _second.Percentile(0.5), _second.Percentile(0.99), _second.Max)
        {
            Refused = _secondRefused.Count,
            RefusedP99 = _secondRefused.Percentile(0.99),
            RefusedMax = _secondRefused.Max,
            Latencies = [.. _second.Recorded()],
        };
        _doneBefore = DoneCount;
        _failedBefore = FailedCount;
        _begunBefore = Arrived;
        _octetsBefore = Octets;
        _second.Clear();
        _secondRefused.Clear();
        return row;
    }

    /// <summary>Returns the step in which an operation of this age was scheduled, or null without a schedule.</summary>
    private StepCounts? StepOf(long age) => _steps[steps.StepAt(steps.Now - age)];
}

/// <param name="Reason">A reply code, -ERR, or a description of the connection failure.</param>
public readonly record struct ReasonCount(string Client, string Stage, string Reason, long Count);

/// <param name="P50">The median latency, in microseconds.</param>
/// <param name="P99">The 99th percentile, in microseconds.</param>
/// <param name="Max">The highest latency, in microseconds.</param>
public readonly record struct OperationSecond(
    string Client, long Arrived, long Done, long Failed, int InFlight, long Octets, long P50, long P99, long Max)
{
    /// <summary>The latency buckets of completed operations, for computing percentiles over any period.</summary>
    public ImmutableArray<(long UpTo, long Count)> Latencies { get; init; }

    /// <summary>The number of failed operations that the server rejected instead of greeting.</summary>
    public long Refused { get; init; }

    /// <summary>The 99th percentile of the time from scheduled start to rejection, in microseconds.</summary>
    public long RefusedP99 { get; init; }

    /// <summary>The longest time from scheduled start to rejection, in microseconds.</summary>
    public long RefusedMax { get; init; }
}

/// <summary>The measurements for one second of a run.</summary>
/// <param name="At">Seconds since the start of the run.</param>
/// <param name="Busy">The generator's CPU usage. 1 is one full core, the most that its loop can use.</param>
/// <param name="Lag">The longest delay in starting an operation during this second, in microseconds.</param>
/// <param name="ServerCpu">The number of cores that the servers used; NaN if unknown.</param>
/// <param name="ServerMemory">The servers' resident memory in bytes; 0 if unknown.</param>
public sealed record RunSecond(
    double At, IReadOnlyList<OperationSecond> Operations, int OpenConnections, double Busy, long Lag,
    double ServerCpu, long ServerMemory);
