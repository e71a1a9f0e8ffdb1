namespace MailCluster.Shared.Limits;

/// <summary>
/// Schedules when a process near its memory limit may next return unused memory to the system. That pauses all threads
/// briefly, so it is done rarely, with backoff while it does not help. Time is counted in memory readings.
/// </summary>
/// <param name="Pause">Readings between the last release and the next; 0 if none was needed recently.</param>
/// <param name="Left">Readings of the pause that are still to come.</param>
public readonly record struct ReleasePace(int Pause, int Left)
{
    private const int PauseMin = 10;
    private const int PauseMax = 80;

    public bool IsDue => Left == 0;

    /// <summary>Counts one reading. The backoff resets if the pause has passed and no release was needed.</summary>
    public ReleasePace AfterReading() => IsDue ? default : this with { Left = Left - 1 };

    /// <param name="hasHelped">The process is no longer near its ceiling.</param>
    public ReleasePace AfterRelease(bool hasHelped)
    {
        var pause = hasHelped ? PauseMin : Math.Clamp(2 * Pause, PauseMin, PauseMax);
        return new(pause, pause);
    }
}
