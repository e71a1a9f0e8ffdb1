using System.Collections.Immutable;

namespace MailCluster.Shared.Cluster;

/// <summary>
/// Decides which nodes leave the cluster when all reach the database but some cannot reach each other. Every node
/// computes the same result from the same table, so no coordination is needed.
/// </summary>
public static class Reachability
{
    /// <summary>
    /// Picks nodes to leave until the rest can all reach each other. The node with the most broken links goes first; on
    /// a tie, the one that started last.
    /// </summary>
    /// <param name="fresh">
    /// The minimum lease time left for a node to be considered, which shows that it is still renewing. A node that has
    /// died is not a partition; its lease simply expires.
    /// </param>
    public static ImmutableArray<NodePeer> Outside(ImmutableArray<NodeRow> nodes, TimeSpan fresh)
    {
        var inside = nodes
            .Where(node => node.State is NodeState.Up or NodeState.Draining && node.LeaseLeft >= fresh)
            .ToList();
        var outside = ImmutableArray.CreateBuilder<NodePeer>();
        while (inside.Select(node => (Node: node, Missed: Missed(node))).Where(each => each.Missed > 0)
            .OrderByDescending(each => each.Missed).ThenByDescending(each => each.Node.Incarnation)
            .FirstOrDefault() is { Node: { } worst })
        {
            inside.Remove(worst);
            outside.Add(worst.Peer);
        }

        return outside.ToImmutable();

        int Missed(NodeRow node) => inside.Count(
            other => other.Id != node.Id && (other.Unreached.Contains(node.Id) || node.Unreached.Contains(other.Id)));
    }
}
