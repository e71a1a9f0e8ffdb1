using System.Collections.Immutable;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster;

/// <summary>
/// This node's ownership of one shard group, with the epochs under which it was taken, until it is released.
/// <see cref="ShardOwners"/> advances its stage.
/// </summary>
internal sealed class ShardTenure(ShardGroup group, ImmutableArray<ShardEpoch> shards)
{
    public enum Stage
    {
        /// <summary>The group was taken in the database, but its Akka entity has not started yet.</summary>
        Taken,

        /// <summary>This node serves the shards.</summary>
        Open,

        /// <summary>Work in progress is finishing; then the shards are released.</summary>
        Closing,

        Over,
    }

    public ShardGroup Group => group;

    public ImmutableArray<ShardEpoch> Shards => shards;

    public Stage At { get; set; }

    /// <summary>The task that releases the group, or null if no release has started.</summary>
    public Task? Ending { get; set; }
}
