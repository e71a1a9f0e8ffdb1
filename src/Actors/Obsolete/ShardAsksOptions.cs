namespace MailCluster.Actors.Cluster;

/// <summary>Limits and retry intervals for requests to other nodes.</summary>
[Obsolete(Superseded.ByClusterSharding)]
public sealed record ShardAsksOptions
{
    /// <summary>
    /// Maximum pending requests to one node; further ones fail with <see cref="AskFailure.MailboxFull"/>. The default
    /// of 65,536 is more than a node's sessions need, since each has one request pending at a time.
    /// </summary>
    public int AsksMax { get; init; } = 65_536;

    /// <summary>
    /// Maximum requests waiting for a moving shard or an unreachable owner; further ones fail. Default 10,000.
    /// </summary>
    public int WaitsMax { get; init; } = 10_000;

    /// <summary>
    /// Delay before the first retry when an owner refused a request or is unreachable. It doubles with each retry and
    /// is cut short if ownership changes. Default 25 ms, by which the other node's table may lag behind.
    /// </summary>
    public TimeSpan FirstPause { get; init; } = TimeSpan.FromMilliseconds(25);

    /// <summary>Longest delay between retries. Default 200 ms.</summary>
    public TimeSpan LastPause { get; init; } = TimeSpan.FromMilliseconds(200);
}
