using MailCluster.LoadTest.Loops;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest.Measuring;

/// <summary>Divides a run into steps. A step ends whenever a step of any client group ends.</summary>
internal sealed class StepSchedule
{
    /// <summary>Each step has its own histograms. A run with more steps is measured as a single one.</summary>
    public const int StepsMax = 200;

    /// <summary>Groups with the same steps may differ by rounding, so closer ends than this count as one.</summary>
    private const long Tolerance = 1_000;

    private readonly EventLoop _loop;
    private readonly long[] _ends;

    public StepSchedule(EventLoop loop, Scenario scenario)
    {
        _loop = loop;
        var duration = scenario.Duration.Ticks * 100;
        var changes = scenario.Clients
            .SelectMany(client => client.Arrivals is { } plan ? ArrivalProcess.EndsOf(plan, scenario.Duration) : [])
            .Select(seconds => (long)(seconds * 1e9))
            .Where(end => end < duration - Tolerance)
            .Order();
        var ends = new List<long>();
        foreach (var end in changes)
        {
            if (end > ends.LastOrDefault() + Tolerance)
            {
                ends.Add(end);
            }
        }

        _ends = ends.Count < StepsMax ? [.. ends, duration] : [duration];
    }

    public int Count => _ends.Length;

    /// <summary>The start of the run, in nanoseconds of the loop's clock.</summary>
    public long Origin { get; set; }

    public long Now => _loop.Now;

    /// <summary>Returns the nanoseconds from the start of the run to the start of a step.</summary>
    public long StartOf(int step) => step == 0 ? 0 : _ends[step - 1];

    public long EndOf(int step) => _ends[step];

    /// <summary>Returns the step at a time of the loop's clock. The last step has no end here.</summary>
    public int StepAt(long time)
    {
        var index = _ends.AsSpan(0, _ends.Length - 1).BinarySearch(time - Origin);
        return index >= 0 ? index + 1 : ~index;
    }
}
