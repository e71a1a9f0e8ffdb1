using MailCluster.Actors.Diagnosis.Timing;

namespace MailCluster.Actors.Fairness;

/// <summary>Measures time for a limit of the current command, which must not fail for waiting for its turns.</summary>
internal sealed class TurnStopwatch(TimeProvider time)
{
    private readonly long _started = time.GetTimestamp();
    private readonly WorkTurn? _turn = CommandWaits.Current?.Turn;
    private readonly TimeSpan? _waitedBefore = CommandWaits.Current?.Turn?.Waited;

    public TimeSpan Elapsed => time.GetElapsedTime(_started);

    /// <summary>The elapsed time without the waits for turns.</summary>
    public TimeSpan Worked => Elapsed - (_turn?.Waited - _waitedBefore ?? TimeSpan.Zero);
}
