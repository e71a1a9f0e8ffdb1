using MailCluster.Shared.Limits;

namespace MailCluster.Actors.Limits;

/// <summary>
/// The client addresses whose next connection is delayed (OXSMTP-EV-19), for all shards of this node. An entry outlives
/// the client's connections by minutes and takes a sixth of the memory that an actor would.
/// </summary>
internal sealed class TarpitDelays(SourceLimitOptions options, TimeProvider time, IEqualityComparer<LimitKey> comparer)
{
    private const int ClearedPerLock = 1024;

    private readonly Lock _gate = new();
    private readonly long _started = time.GetTimestamp();
    private readonly ExpiringMap<LimitKey, ValueTuple> _delays =
        new(options.DebtsMax, options.DebtLifetime.Ticks, comparer);

    /// <summary>
    /// Number of pending delays. It purges expired entries first, so do not read it for every connection.
    /// </summary>
    public int Count
    {
        get
        {
            while (true)
            {
                lock (_gate)
                {
                    if (!_delays.Expire(Now, ClearedPerLock))
                    {
                        return _delays.Count;
                    }
                }
            }
        }
    }

    private long Now => time.GetElapsedTime(_started).Ticks;

    public void Owe(LimitKey source)
    {
        lock (_gate)
        {
            _delays.Set(source, default, Now);
        }
    }

    /// <summary>Clears the client's pending tarpit delay. Returns true if it had one.</summary>
    public bool Pay(LimitKey source)
    {
        lock (_gate)
        {
            return _delays.Count > 0 && _delays.Remove(source, Now);
        }
    }
}
