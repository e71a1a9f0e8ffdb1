namespace MailCluster.Storage.ObjectStorage;

/// <summary>Keeps one step of a move or an audit within its rates.</summary>
/// <param name="octetsPerSecond">It is counted in the original size of the messages.</param>
/// <param name="requestsPerSecond">It is counted in objects, and in pages of rows.</param>
internal sealed class WalkPace(long octetsPerSecond, long requestsPerSecond, TimeProvider time)
{
    public const long Unlimited = long.MaxValue;

    /// <summary>A step ends with the first body or pack after this time.</summary>
    private static readonly TimeSpan StepTime = TimeSpan.FromSeconds(2);

    private readonly long _started = time.GetTimestamp();
    private long _requests;

    public long Octets { get; private set; }

    public bool IsStepOver => time.GetElapsedTime(_started) > StepTime;

    /// <summary>Counts work that is done, and waits until the rates allow more.</summary>
    public Task AddAsync(long octets, int requests, CancellationToken cancellationToken)
    {
        Octets += octets;
        _requests += requests;
        var seconds = Math.Max((double)Octets / octetsPerSecond, (double)_requests / requestsPerSecond);
        var ahead = TimeSpan.FromSeconds(seconds) - time.GetElapsedTime(_started);
        return ahead > TimeSpan.Zero ? Task.Delay(ahead, time, cancellationToken) : Task.CompletedTask;
    }
}
