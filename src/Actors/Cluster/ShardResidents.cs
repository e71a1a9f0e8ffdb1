using System.Collections.Immutable;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster;

/// <summary>Passes shard notifications to several residents. They prepare for a move concurrently.</summary>
public sealed class ShardResidents(params ImmutableArray<IShardResidents> residents) : IShardResidents
{
    public void NodesChanged(ImmutableArray<NodeRow> nodes)
    {
        foreach (var resident in residents)
        {
            resident.NodesChanged(nodes);
        }
    }

    public void Arrived(ImmutableArray<ShardEpoch> shards)
    {
        foreach (var resident in residents)
        {
            resident.Arrived(shards);
        }
    }

    public async Task LeaveAsync(ImmutableArray<ShardEpoch> shards, CancellationToken cancellationToken)
    {
        ImmutableArray<Task> leaving =
            [.. residents.Select(resident => resident.LeaveAsync(shards, cancellationToken))];
        foreach (var resident in leaving)
        {
            await resident;
        }
    }

    bool IShardResidents.IsSendingFor(ImmutableArray<ShardEpoch> shards) =>
        residents.Any(resident => resident.IsSendingFor(shards));

    public void Left(ImmutableArray<ShardEpoch> shards)
    {
        foreach (var resident in residents)
        {
            resident.Left(shards);
        }
    }
}
