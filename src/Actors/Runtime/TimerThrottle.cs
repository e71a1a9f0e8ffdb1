namespace MailCluster.Actors.Runtime;

/// <summary>
/// Slows down the <see cref="AlignedTimer"/> instances of an actor system. While it is on, they all run together, once
/// per interval. Akka reads its intervals only at the start, but needs short ones only while the cluster changes.
/// </summary>
internal sealed class TimerThrottle : IDisposable
{
    private const int ThinnedRuns = 15;

    private readonly Lock _gate = new();
    private readonly TimeProvider _time;
    private readonly TimeSpan _interval;
    private readonly ITimer _timer;
    private List<Action> _held = [];
    private bool _isOn;

    public TimerThrottle(TimeProvider time, TimeSpan interval)
    {
        (_time, _interval) = (time, interval);
        _timer = time.CreateTimer(_ => RunHeld(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Turning it off runs the held timers at once, on another thread.</summary>
    public bool IsOn
    {
        get => Volatile.Read(ref _isOn);
        set
        {
            lock (_gate)
            {
                _isOn = value;
                if (!value && _held.Count > 0)
                {
                    _timer.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);
                }
            }
        }
    }

    /// <summary>Takes over the next run of a timer. Returns false if the throttle is off.</summary>
    public bool TryHold(Action run)
    {
        lock (_gate)
        {
            if (!_isOn)
            {
                return false;
            }

            if (_held.Count == 0)
            {
                _timer.Change(AlignedTimer.UntilNext(_time, _interval), Timeout.InfiniteTimeSpan);
            }

            _held.Add(run);
            return true;
        }
    }

    /// <summary>Wraps an expensive action of a timer, so that most runs are skipped while the throttle is on.</summary>
    public Action Thin(Action action)
    {
        var runs = 0L;
        return () =>
        {
            if (!IsOn || ++runs % ThinnedRuns == 0)
            {
                action();
            }
        };
    }

    public void Dispose() => _timer.Dispose();

    private void RunHeld()
    {
        List<Action> due;
        lock (_gate)
        {
            (due, _held) = (_held, []);
        }

        due.ForEach(static run => run());
    }
}
