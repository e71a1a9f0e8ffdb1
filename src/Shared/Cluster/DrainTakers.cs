using System.Collections.Immutable;

namespace MailCluster.Shared.Cluster;

/// <summary>Decides whether a draining node should go on waiting for other nodes to take its shards.</summary>
internal static class DrainTakers
{
    /// <summary>True if another member is up and has working links to the draining node.</summary>
    public static bool CanTake(ImmutableArray<NodeRow> nodes, NodeId draining)
    {
        var unreached = nodes.FirstOrDefault(node => node.Id == draining)?.Unreached ?? [];
        return Candidates(nodes, draining).Any(
            node => node.State == NodeState.Up && !node.Unreached.Contains(draining) && !unreached.Contains(node.Id));
    }

    /// <summary>
    /// A node that is joining or unreachable gets three leases to become a taker. If it cannot link to the draining
    /// node, it can serve only after that node has left, so waiting longer would keep all mail out.
    /// </summary>
    /// <param name="withoutTaker">How long <see cref="CanTake"/> has been false.</param>
    public static bool IsWorthWaiting(
        ImmutableArray<NodeRow> nodes, NodeId draining, TimeSpan withoutTaker, TimeSpan lease) =>
        CanTake(nodes, draining) || (withoutTaker < lease * 3 && Candidates(nodes, draining).Any());

    /// <summary>
    /// True if every shard has an owner that stays. Until then a drained node is still needed: its region forwards the
    /// requests that it has buffered, it acknowledges the hand-offs of other nodes, and it may run the coordinator.
    /// </summary>
    public static bool HaveTakenAll(ClusterTable table)
    {
        var staying = table.Nodes.Where(static node => node.State is NodeState.Joining or NodeState.Up)
            .Select(static node => node.Peer).ToHashSet();
        return table.Shards.All(shard => shard.Owner is { } owner && staying.Contains(owner));
    }

    private static IEnumerable<NodeRow> Candidates(ImmutableArray<NodeRow> nodes, NodeId draining) => nodes.Where(
        node => node.Id != draining && node.State is NodeState.Joining or NodeState.Up
            && node.LeaseLeft > TimeSpan.Zero);
}
