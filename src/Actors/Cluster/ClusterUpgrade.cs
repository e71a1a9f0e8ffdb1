using System.Collections.Immutable;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster;

/// <summary>Tells whether a rolling upgrade is over, so that data may be written in the newer forms.</summary>
/// <param name="nodes">Returns the last known table of nodes. It is empty on a single node.</param>
internal sealed class ClusterUpgrade(Func<ImmutableArray<NodeRow>> nodes)
{
    private const int WireVersion = 4;

    /// <summary>True if every node that is not down runs 0.8 or newer.</summary>
    public bool IsPast07 => nodes().All(static node => node.WireVersion > WireVersion || node.State == NodeState.Down);
}
