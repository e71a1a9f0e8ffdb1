using System.Collections.Immutable;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Delivery;

/// <summary>Notifies the mailboxes, the spool and outbound delivery when this node gains or loses shards.</summary>
public sealed class MailResidents(MailboxRegion region, Spool spool, OutboundMail? outbound = null)
    : IShardResidents
{
    public void NodesChanged(ImmutableArray<NodeRow> nodes)
    {
        // These components do not depend on cluster membership.
    }

    /// <summary>Scans the spool for mail of the new shards. Their mailboxes are loaded on demand.</summary>
    public void Arrived(ImmutableArray<ShardEpoch> shards)
    {
        spool.ShardsAcquired();
        outbound?.ShardsAcquired();
    }

    public Task LeaveAsync(ImmutableArray<ShardEpoch> shards, CancellationToken cancellationToken)
    {
        var numbers = shards.Select(static shard => shard.Shard.Number).ToImmutableHashSet();
        var mailboxes = region.LeaveAsync(numbers, cancellationToken);
        return outbound is null ? mailboxes : Task.WhenAll(mailboxes, outbound.LeaveAsync(numbers));
    }

    bool IShardResidents.IsSendingFor(ImmutableArray<ShardEpoch> shards) =>
        outbound?.IsSendingFor(shards.Select(static shard => shard.Shard.Number).ToHashSet()) is true;

    public void Left(ImmutableArray<ShardEpoch> shards)
    {
        region.Left(shards);
        outbound?.ShardsReleased();
    }
}
