namespace MailCluster.Shared.Cluster;

/// <summary>Decides whether a node that is about to join may first spend time on a warm-up (decision 98).</summary>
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

        var isAnotherServing = nodes.Any(static node => node.State == NodeState.Up && node.LeaseLeft > TimeSpan.Zero);
        return isAnotherServing ? null : "no other node is serving";

        bool IsOwn(NodeRow node) => node.Name.Equals(name, StringComparison.OrdinalIgnoreCase);
    }
}
