using MailCluster.Actors.Cluster;

namespace MailCluster.Actors;

/// <summary>Thrown when a request to an actor or to another node gets no reply.</summary>
/// <param name="home">The shard's actual owner, if the node that was asked named one; otherwise null.</param>
public sealed class AskFailedException(AskFailure why, ShardHome? home = null)
    : Exception($"The request got no reply: {why}.")
{
    public AskFailure Why { get; } = why;

    public ShardHome? Home { get; } = home;

    /// <summary>True if the request did not wait for a takeover, because its sender can count locally.</summary>
    internal bool HasOwnerFailed { get; init; }
}
