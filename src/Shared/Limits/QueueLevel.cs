namespace MailCluster.Shared.Limits;

/// <summary>Thresholds for deciding that a queue is overloaded (a standing queue). Times are in milliseconds.</summary>
/// <param name="Target">The longest acceptable wait.</param>
/// <param name="Interval">
/// How long waits must stay above the target. A burst that clears sooner is not overload.
/// </param>
/// <param name="Samples">The minimum number of late samples, so that one slow item is not taken for overload.</param>
/// <param name="Memory">
/// How long the last sample remains valid. For this long after an overload, one late sample starts it again.
/// </param>
public sealed record QueueLimits(long Target, long Interval, int Samples, long Memory);

/// <summary>
/// Detects a standing queue: waits that stay above the target for a whole interval, unlike a burst. As in CoDel (RFC
/// 8289 §3), the minimum wait in an interval decides, never the queue length. One wait within the target ends the
/// overload at once, so a node that is shedding load still accepts as much as it can handle.
/// </summary>
public readonly record struct QueueLevel
{
    private readonly long _chainUntil;
    private readonly long _since;
    private readonly int _late;
    private readonly long _armedUntil;

    private QueueLevel(long standsUntil, long chainUntil, long since, int late, long armedUntil)
    {
        StandsUntil = standsUntil;
        _chainUntil = chainUntil;
        _since = since;
        _late = late;
        _armedUntil = armedUntil;
    }

    /// <summary>
    /// The queue counts as overloaded until this time, unless a new sample clears it; 0 if it is not.
    /// </summary>
    public long StandsUntil { get; }

    /// <param name="delay">How long the item at the head of the queue has waited.</param>
    /// <param name="now">The current time, from any non-negative monotonic clock.</param>
    public QueueLevel Next(long delay, long now, QueueLimits limits)
    {
        if (delay <= limits.Target)
        {
            return new(0, 0, 0, 0, now < StandsUntil ? now + limits.Memory : _armedUntil);
        }

        var goesOn = now < _chainUntil;
        var since = goesOn ? _since : now;
        var late = goesOn ? Math.Min(_late + 1, limits.Samples) : 1;
        var isOverloaded = now < StandsUntil || now < _armedUntil
            || (now - since >= limits.Interval && late >= limits.Samples);
        return new(isOverloaded ? now + limits.Memory : 0, now + limits.Memory, since, late, _armedUntil);
    }
}
