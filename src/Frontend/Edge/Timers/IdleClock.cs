using MailCluster.Shared;

namespace MailCluster.Frontend.Edge.Timers;

/// <summary>
/// Drives the timeouts of all connections with one timer and a timer wheel. Input only updates a timestamp in the
/// connection, which is checked when its timeout could be due.
/// </summary>
internal sealed class IdleClock : IDisposable
{
    /// <summary>How late a timeout may fire. It never fires early.</summary>
    public static readonly TimeSpan Resolution = TimeSpan.FromMilliseconds(250);

    private readonly TimerWheel _wheel = new(Resolution);
    private readonly TimeProvider _time;
    private readonly long _origin;
    private readonly ITimer _timer;
    private int _turning;
    private long _milliseconds;
    private long _lastInput;

    public IdleClock(TimeProvider time)
    {
        _time = time;
        _origin = time.GetTimestamp();
        _timer = time.CreateTimer(static state => ((IdleClock)state!).Tick(), this, Resolution, Resolution);
    }

    /// <summary>The time since this clock was created, as of the last tick. It is cheap to read.</summary>
    public long Milliseconds => Volatile.Read(ref _milliseconds);

    /// <summary>The exact time since this clock was created. It reads the system clock.</summary>
    public long ExactMilliseconds => (long)_time.GetElapsedTime(_origin).TotalMilliseconds;

    public TimeProvider Time => _time;

    /// <summary>The time since the last input on any connection.</summary>
    public long QuietMilliseconds => Milliseconds - Volatile.Read(ref _lastInput);

    /// <summary>The number of open connections.</summary>
    public int Count => _wheel.Count;

    /// <summary>Records input on any connection. It writes at most once per tick, to avoid cache contention.</summary>
    public void Touch()
    {
        var now = Milliseconds;
        if (Volatile.Read(ref _lastInput) != now)
        {
            Volatile.Write(ref _lastInput, now);
        }
    }

    public TimerWheel.Entry Add(ITimed owner, long due)
    {
        Touch();
        return _wheel.Add(owner, due);
    }

    /// <summary>A snapshot of the open connections.</summary>
    public IEnumerable<ClientConnection> Connections() => _wheel.Owners().OfType<ClientConnection>();

    /// <summary>The logged-in IMAP sessions. Their clients stay for hours, and reconnect when one is closed.</summary>
    public IEnumerable<ClientConnection> LongLivedSessions() =>
        Connections().Where(static connection => connection is { Login.Protocol: "imap", Ended: null, Expired: null });

    /// <summary>Tells every connection, except the spared ones, that the node is draining.</summary>
    public void RequestDrain(params IEnumerable<ClientConnection> spared)
    {
        foreach (var connection in Connections().Except(spared))
        {
            connection.NotifyDrain();
        }
    }

    /// <summary>Ends all remaining connections when the drain times out.</summary>
    public void ExpireAll(ConnectionEndReason why)
    {
        foreach (var connection in Connections())
        {
            connection.RequestEnd(why);
        }
    }

    public void Dispose() => _timer.Dispose();

    private void Tick()
    {
        // Skip this tick if the previous one is still running. The wheel allows only one caller at a time.
        if (Interlocked.Exchange(ref _turning, 1) != 0)
        {
            return;
        }

        var now = ExactMilliseconds;
        Volatile.Write(ref _milliseconds, now);
        _wheel.Turn(now);
        Volatile.Write(ref _turning, 0);
    }
}
