using System.Collections.Immutable;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster;

/// <summary>Measures how long a draining node has had no taker for its shards, for <see cref="DrainTakers"/>.</summary>
internal sealed class TakerWait(TimeProvider time, TimeSpan lease)
{
    private long? _since;

    /// <summary>Call it with each table that is read during the drain. True means that the wait should end.</summary>
    public bool IsInVain(ImmutableArray<NodeRow> nodes, NodeId self)
    {
        _since = DrainTakers.CanTake(nodes, self) ? null : _since ?? time.GetTimestamp();
        return _since is { } since && !DrainTakers.IsWorthWaiting(nodes, self, time.GetElapsedTime(since), lease);
    }
}
