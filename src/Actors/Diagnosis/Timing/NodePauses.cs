namespace MailCluster.Actors.Diagnosis.Timing;

/// <summary>
/// Notices when this node does not run, because it is stopped, throttled, swapped out or collecting garbage. Without
/// it, the pause would be blamed on whatever a command was waiting for. A timer calls <see cref="Tick"/> every second,
/// so the first second of a pause may be missed.
/// </summary>
internal sealed class NodePauses(TimeProvider time)
{
    private static readonly TimeSpan TickInterval = TimeSpan.FromSeconds(1);

    /// <summary>A tick that is late by less than this is no pause, because timers are not exact.</summary>
    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private long? _nextTick;
    private long _pauseStart;
    private long _pauseEnd;

    public TimeProvider Time => time;

    /// <returns>The length of the pause that has just ended, or zero.</returns>
    public TimeSpan Tick()
    {
        lock (_gate)
        {
            var now = time.GetTimestamp();
            var wasPaused = NotePause(now);
            _nextTick = After(now, TickInterval);
            return wasPaused ? time.GetElapsedTime(_pauseStart, _pauseEnd) : TimeSpan.Zero;
        }
    }

    /// <summary>Returns how much of the interval between two timestamps lies in the latest pause.</summary>
    /// <param name="end">The present time.</param>
    public TimeSpan Within(long start, long end)
    {
        if (time.GetElapsedTime(start, end) < PauseMin)
        {
            return TimeSpan.Zero;
        }

        lock (_gate)
        {
            // After a pause, a command may continue before the timer does.
            NotePause(end);
            var from = Math.Max(start, _pauseStart);
            var to = Math.Min(end, _pauseEnd);
            return from < to ? time.GetElapsedTime(from, to) : TimeSpan.Zero;
        }
    }

    private bool NotePause(long now)
    {
        if (_nextTick is { } due && time.GetElapsedTime(due, now) >= PauseMin)
        {
            _pauseStart = due;
            _pauseEnd = now;
            return true;
        }

        return false;
    }

    private long After(long timestamp, TimeSpan interval) =>
        timestamp + (long)(interval.TotalSeconds * time.TimestampFrequency);
}
