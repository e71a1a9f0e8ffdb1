namespace MailCluster.LoadTest.Scenarios;

/// <summary>
/// Generates the start times of one client plan's operations. They do not depend on how earlier operations fared, which
/// makes the load open-loop.
/// </summary>
internal sealed class ArrivalProcess
{
    private readonly ArrivalPlan _plan;
    private readonly Random _random;
    private readonly double[] _ends;
    private int _step;
    private double _time;
    private int _left;
    private long _generated;

    /// <param name="duration">The length of the run. The steps are scaled to fill it.</param>
    public ArrivalProcess(ArrivalPlan plan, TimeSpan duration, Random random)
    {
        _plan = plan;
        _random = random;
        _ends = EndsOf(plan, duration);
    }

    /// <summary>
    /// Every part generates all arrivals from the same seed, and the parts take them in turn. Together they therefore
    /// play exactly the arrivals of a single generator.
    /// </summary>
    public RunPart Part { get; init; } = RunPart.Whole;

    /// <summary>Returns the end of each step, in seconds since the start of the run.</summary>
    public static double[] EndsOf(ArrivalPlan plan, TimeSpan duration)
    {
        var ends = new double[plan.Steps.Length];
        var scale = duration / plan.Steps.Aggregate(TimeSpan.Zero, (sum, step) => sum + step.For);
        var before = 0.0;
        for (var index = 0; index < ends.Length; index++)
        {
            before += plan.Steps[index].For.TotalSeconds * scale;
            ends[index] = before;
        }

        return ends;
    }

    /// <param name="nanoseconds">The time since the start of the run. It never decreases.</param>
    public bool TryNext(out long nanoseconds)
    {
        while (TryGenerate(out nanoseconds))
        {
            if (_generated++ % Part.Count == Part.Index)
            {
                return true;
            }
        }

        return false;
    }

    private bool TryGenerate(out long nanoseconds)
    {
        if (_left == 0)
        {
            _left = _plan.Burst;
            // The gap to the next burst, in mean intervals. Any part beyond this step passes at the next step's rate.
            var need = _plan.Kind == ArrivalKind.Even ? 1.0 : -Math.Log(1 - _random.NextDouble());
            while (_step < _ends.Length)
            {
                var rate = _plan.Steps[_step].Rate / _plan.Burst;
                var room = (_ends[_step] - _time) * rate;
                if (need < room)
                {
                    _time += need / rate;
                    break;
                }

                need -= room;
                _time = _ends[_step++];
            }
        }

        _left--;
        nanoseconds = (long)(_time * 1e9);
        return _step < _ends.Length;
    }
}
