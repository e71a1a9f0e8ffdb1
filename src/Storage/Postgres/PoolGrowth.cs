namespace MailCluster.Storage.Postgres;

/// <summary>
/// Decides whether another connection would shorten the queue of a <see cref="ConnectionPool"/>. It would if the open
/// ones wait for the database. It would not if their replies wait for this node's CPU, and each connection takes about
/// 15 MiB in the server (decision 73). Call its methods under the pool's lock.
/// </summary>
/// <param name="delay">How long callers must wait without a break. The open connections serve a burst sooner.</param>
internal sealed class PoolGrowth(TimeSpan delay, CpuShortage cpu, TimeProvider time)
{
    /// <summary>A lack of CPU makes many loans longer than this. A slow database makes all of them longer.</summary>
    private static readonly TimeSpan s_longLoan = TimeSpan.FromSeconds(0.25);

    /// <summary>The database is to blame if one loan lasts this long, or if no loan is short for this long.</summary>
    private static readonly TimeSpan s_slowAfter = TimeSpan.FromSeconds(2);

    private readonly Dictionary<object, long> _lentAt = [];
    private long _shortageSince;

    /// <summary>When a short loan last ended, or when the pool was last unused.</summary>
    private long _lastPrompt;

    /// <summary>The time between two decisions.</summary>
    public TimeSpan Delay => delay;

    /// <summary>It reads files, so ask it outside the lock.</summary>
    public CpuShortage Cpu => cpu;

    /// <summary>True if callers have been waiting for long enough, provided that some still do.</summary>
    public bool HasLasted => time.GetElapsedTime(_shortageSince) >= delay;

    /// <summary>Call it when the first caller has to wait, and after the pool has grown.</summary>
    public void BeginShortage() => _shortageSince = time.GetTimestamp();

    public void BeginLoan(object loan)
    {
        var now = time.GetTimestamp();
        if (_lentAt.Count == 0)
        {
            _lastPrompt = now;
        }

        _lentAt[loan] = now;
    }

    public void EndLoan(object loan)
    {
        if (_lentAt.Remove(loan, out var since) && time.GetElapsedTime(since) < s_longLoan)
        {
            _lastPrompt = time.GetTimestamp();
        }
    }

    /// <summary>Connections that wait for a slow database are replaced even without spare CPU time (I15).</summary>
    /// <param name="extra">How many connections the pool has beyond its reserve.</param>
    public bool IsDue(bool mayLackCpu, int extra) => HasLasted && (!mayLackCpu || CountHeldByDatabase() > extra);

    private int CountHeldByDatabase()
    {
        var areAllSlow = time.GetElapsedTime(_lastPrompt) >= s_slowAfter;
        var age = areAllSlow ? s_longLoan : s_slowAfter;
        return _lentAt.Values.Count(since => time.GetElapsedTime(since) >= age);
    }
}
