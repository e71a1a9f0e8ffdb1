using System.Globalization;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Notices that this process wants more CPU time than it gets. That is so if it uses its cores fully, and also if other
/// processes or a quota keep its threads waiting. Calls must not overlap.
/// </summary>
/// <param name="readDemand">Returns the time for which the threads have run or waited to run, per core.</param>
internal sealed class CpuShortage(Func<TimeSpan> readDemand, TimeProvider time)
{
    /// <summary>At this share of the time, most work has to queue for a core.</summary>
    private const double DemandMax = 0.7;

    /// <summary>A busy node has short breaks too, so a shortage counts for this long. So does a reading.</summary>
    private static readonly TimeSpan s_lifetime = TimeSpan.FromSeconds(2);

    private (long At, TimeSpan Demand)? _reading;
    private long? _shortAt;

    /// <summary>Also returns true if there is no recent reading to compare with. The next call has one.</summary>
    public bool IsPossible()
    {
        if (_shortAt is { } shortAt && time.GetElapsedTime(shortAt) < s_lifetime)
        {
            return true;
        }

        var before = _reading;
        var demand = readDemand();
        var now = time.GetTimestamp();
        _reading = (now, demand);
        if (before is not { } earlier || time.GetElapsedTime(earlier.At, now) >= s_lifetime)
        {
            return true;
        }

        var isShort = demand - earlier.Demand > time.GetElapsedTime(earlier.At, now) * DemandMax;
        _shortAt = isShort ? now : null;
        return isShort;
    }

    /// <summary>A thread that exits takes its waits with it, which makes one reading too low.</summary>
    public static TimeSpan ReadOwnDemand() =>
        (Environment.CpuUsage.TotalTime + ReadWaits()) / Environment.ProcessorCount;

    /// <summary>Returns zero where the system does not tell. Only the use of the cores counts then.</summary>
    private static TimeSpan ReadWaits()
    {
        var nanoseconds = 0L;
        foreach (var thread in ListThreads())
        {
            nanoseconds += ReadWait(thread);
        }

        return TimeSpan.FromTicks(nanoseconds / TimeSpan.NanosecondsPerTick);
    }

    private static string[] ListThreads()
    {
        try
        {
            return Directory.GetDirectories("/proc/self/task");
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    /// <summary>The second field is the nanoseconds on a run queue (Linux, scheduler/sched-stats.rst).</summary>
    private static long ReadWait(string thread)
    {
        try
        {
            var fields = File.ReadAllText(Path.Combine(thread, "schedstat")).Split(' ');
            return fields is [_, var wait, _] ? long.Parse(wait, CultureInfo.InvariantCulture) : 0;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return 0;
        }
    }
}
