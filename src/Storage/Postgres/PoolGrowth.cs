namespace MailCluster.Storage.Postgres;

/// <summary>
/// Decides whether another connection would shorten the queue of a <see cref="ConnectionPool"/>. It would if the open
/// ones wait for the database. It would not if their replies wait for this node's CPU, and each connection takes about
/// 15 MiB in the server (decision 73). Call its methods under the pool's lock.
/// </summary>
/// <param name="delay">How long callers must wait without a break. The open connections serve a burst sooner.</param>
internal sealed class PoolGrowth(TimeSpan delay, CpuShortage cpu, TimeProvider time)
{
    /// <summary>If the database is slow, a loan of this length makes the pool grow even on a busy CPU (I15).</summary>
    private static readonly TimeSpan s_longLoan = TimeSpan.FromSeconds(0.25);

    /// <summary>
    /// The database counts as slow after this time without a short loan. A lack of CPU also makes many loans long, but
    /// some remain short.
    /// </summary>
    private static readonly TimeSpan s_slowAfter = TimeSpan.FromSeconds(2);

    private readonly Dictionary<object, long> _lentAt = [];
    private long _shortSince;
    private long? _lastShortLoanEnded;

    /// <summary>The time between two decisions.</summary>
    public TimeSpan Delay => delay;

    /// <summary>It reads files, so ask it outside the lock.</summary>
    public CpuShortage Cpu => cpu;

    /// <summary>True if callers have been waiting for long enough, provided that some still do.</summary>
    public bool HasLasted => time.GetElapsedTime(_shortSince) >= delay;

    /// <summary>Call it when the first caller has to wait, and after the pool has grown.</summary>
    public void BeginShortage() => _shortSince = time.GetTimestamp();

    public void BeginLoan(object loan) => _lentAt[loan] = time.GetTimestamp();

    public void EndLoan(object loan)
    {
        if (_lentAt.Remove(loan, out var since) && time.GetElapsedTime(since) < s_longLoan)
        {
            _lastShortLoanEnded = time.GetTimestamp();
        }
    }

    /// <param name="extra">How many connections the pool has beyond its reserve.</param>
    public bool IsDue(bool mayLackCpu, int extra) => HasLasted && (!mayLackCpu || WaitsForSlowDatabase(extra));

    private bool WaitsForSlowDatabase(int extra)
    {
        if (_lastShortLoanEnded is { } ended && time.GetElapsedTime(ended) < s_slowAfter)
        {
            return false;
        }

        var longLoans = _lentAt.Values.Count(since => time.GetElapsedTime(since) >= s_longLoan);
        return longLoans > extra;
    }
}
