namespace MailCluster.Shared.Cluster;

/// <summary>Decides whether a starting node may take time to prepare before it is ready (decision 98).</summary>
internal static class WarmUpRule
{
    /// <summary>Returns why the node must start at once, or null if nobody waits for it.</summary>
    /// <param name="name">The name of the node, which has not registered yet.</param>
    public static string? FindHurry(string name, IReadOnlyCollection<NodeRow> nodes)
    {
        // An orderly stop marks the row as down, and so does a takeover. Until then its mailboxes have no owner.
        if (nodes.Any(node => node.State != NodeState.Down && IsOwn(node)))
        {
            return "its previous run has not left the cluster";
        }

        return nodes.Any(IsServing) ? null : "no other node is serving";

        bool IsOwn(NodeRow node) => node.Name.Equals(name, StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Returns true while the node lacks some of its share of the shards, and other nodes serve.</summary>
    public static bool WaitsForShards(NodePeer self, ClusterTable table)
    {
        var others = table.Nodes.Count(node => node.Id != self.Id && IsServing(node));
        if (others == 0)
        {
            return false;
        }

        var share = ShardGroup.Count / (others + 1) * ShardGroup.Size;
        return table.Shards.Count(shard => shard.Owner == self) < share;
    }

    private static bool IsServing(NodeRow node) => node.State == NodeState.Up && node.LeaseLeft > TimeSpan.Zero;
}
