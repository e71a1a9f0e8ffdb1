using System.Collections.Immutable;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster;

/// <summary>Measures how long a draining node has waited for other nodes, for <see cref="DrainTakers"/>.</summary>
internal sealed class TakerWait(TimeProvider time, TimeSpan lease)
{
    /// <summary>Another node's drain that is stuck must not keep this node for its whole DrainTimeout.</summary>
    private static readonly TimeSpan EmptyMax = TimeSpan.FromSeconds(30);

    private long? _since;
    private long? _emptySince;

    /// <summary>Call it with each table in which the node owns no shard. True means that it may leave.</summary>
    public bool MayLeave(ClusterTable table, NodeId self) =>
        DrainTakers.HaveTakenAll(table) || !DrainTakers.CanTake(table.Nodes, self)
        || time.GetElapsedTime(_emptySince ??= time.GetTimestamp()) >= EmptyMax;

    /// <summary>Call it with each table that is read during the drain. True means that the wait should end.</summary>
    public bool IsInVain(ImmutableArray<NodeRow> nodes, NodeId self)
    {
        _since = DrainTakers.CanTake(nodes, self) ? null : _since ?? time.GetTimestamp();
        return _since is { } since && !DrainTakers.IsWorthWaiting(nodes, self, time.GetElapsedTime(since), lease);
    }
}
