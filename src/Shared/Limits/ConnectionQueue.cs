using System.Diagnostics.CodeAnalysis;

namespace MailCluster.Shared.Limits;

/// <summary>
/// The connections that wait at one listener, in order of arrival, and the rule for rejecting them (decision 22). A
/// burst may wait for long, because the node will catch up. A long queue that keeps growing is overload. Waiting then
/// serves no more clients and only delays the recovery, so the wait is cut short. Times are in milliseconds,
/// and count from the start of the node.
/// </summary>
/// <param name="patience">The wait above which a growing queue counts as overload.</param>
internal sealed class ConnectionQueue<T>(long patience)
{
    /// <summary>Holds a node's share of the clients of a failed node. Each costs only a socket.</summary>
    public const int LengthMax = 10_000;

    /// <summary>No connection waits longer than this multiple of the patience.</summary>
    private const int BurstFactor = 5;

    /// <summary>A node that is back at 85 % of its capacity clears such a queue in six seconds.</summary>
    private const long OverloadedWaitMax = 1_000;

    /// <summary>The period in which growth is measured. Overload ends after one without a rejection.</summary>
    private const long Period = 2_000;

    /// <summary>Less growth in a period is ignored, such as that of a burst while the node pauses.</summary>
    private const int GrowthPercentMin = 5;

    /// <summary>Even a short burst can span two periods.</summary>
    private const int GrowingPeriodsMin = 3;

    /// <summary>A new node gets faster as it compiles its code and fills its caches, so its queue may grow.</summary>
    private const long WarmUp = 60_000;

    private readonly Queue<(T Connection, long Since)> _waiting = [];
    private long _periodEnd;
    private long _overloadedUntil;
    private int _growth;
    private int _growingPeriods;
    private bool _wasFull;
    private bool _isShrinking;

    public int Count => _waiting.Count;

    public bool IsOverloaded(long now) => now < _overloadedUntil;

    /// <summary>Returns how long the oldest connection has waited, or 0 if there is none.</summary>
    public long Age(long now) => _waiting.TryPeek(out var oldest) ? now - oldest.Since : 0;

    /// <summary>Call <see cref="TryReject"/> afterwards, which keeps the length within its limit.</summary>
    public void Add(T connection, long now)
    {
        _waiting.Enqueue((connection, now));
        _growth++;
    }

    /// <summary>Removes the oldest connection in order to serve it. The queue must not be empty.</summary>
    public T Take()
    {
        _growth--;
        return _waiting.Dequeue().Connection;
    }

    /// <summary>Removes the oldest connection if it has to be rejected.</summary>
    /// <param name="lengthMax">Lower than usual if other listeners need the room.</param>
    public bool TryReject(long now, [MaybeNullWhen(false)] out T connection, int lengthMax = LengthMax)
    {
        if (now >= _periodEnd)
        {
            EndPeriod(now);
        }

        if (Age(now) > (IsOverloaded(now) ? Math.Min(patience, OverloadedWaitMax) : BurstFactor * patience))
        {
            // A burst that is being cleared loses only the connections that have reached the limit.
            _overloadedUntil = IsOverloaded(now) || !_isShrinking ? now + Period : 0;
        }
        else if (Count > lengthMax)
        {
            _wasFull = true;
        }
        else
        {
            connection = default;
            return false;
        }

        connection = _waiting.Dequeue().Connection;
        return true;
    }

    private void EndPeriod(long now)
    {
        _growingPeriods = _growth > Count * GrowthPercentMin / 100 ? _growingPeriods + 1 : 0;
        if (_growingPeriods >= GrowingPeriodsMin && (_wasFull || (Age(now) > patience && now >= WarmUp)))
        {
            _overloadedUntil = now + Period;
        }

        (_periodEnd, _isShrinking, _growth, _wasFull) = (now + Period, _growth < 0, 0, false);
    }
}
