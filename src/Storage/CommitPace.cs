namespace MailCluster.Storage;

/// <summary>
/// Decides when a node begins its next commit. A transaction costs several times as much processor time as one more
/// small message in it, so concurrent senders share one. A lone sender never waits. Not thread-safe.
/// </summary>
internal sealed class CommitPace(TimeProvider time)
{
    /// <summary>A commit that takes longer no longer holds up other lanes.</summary>
    public static readonly TimeSpan OvertakeAfter = TimeSpan.FromMilliseconds(20);

    /// <summary>Longest pause between two commits of a busy node.</summary>
    public static readonly TimeSpan PauseMax = TimeSpan.FromMilliseconds(4);

    /// <summary>So many units, or octets, gain nothing from waiting for more.</summary>
    public const int FullUnits = 16;

    /// <inheritdoc cref="FullUnits"/>
    public const int FullOctets = 128 * 1024;

    /// <summary>A node is busy when so many units were in a commit or waited at its end.</summary>
    private const int BusyUnits = 3;

    private int _running;
    private long _began;
    private long _ended;
    private TimeSpan _pause;

    /// <summary>Time until the units that wait may be committed; zero or less: now.</summary>
    public TimeSpan Delay(int units, long octets) =>
        units >= FullUnits || octets >= FullOctets ? TimeSpan.Zero
        : _running > 0 ? OvertakeAfter - time.GetElapsedTime(_began)
        : _pause - time.GetElapsedTime(_ended);

    public void Begin()
    {
        _running++;
        _began = time.GetTimestamp();
    }

    /// <param name="units">Those of the commit, and those that wait now.</param>
    public void End(int units)
    {
        _running--;
        _ended = time.GetTimestamp();

        // As long as the commit took, so that a fast database stays fast.
        var took = time.GetElapsedTime(_began, _ended);
        _pause = units < BusyUnits ? TimeSpan.Zero : took < PauseMax ? took : PauseMax;
    }
}
