using System.Collections.Immutable;

namespace MailCluster.Shared.Cluster;

/// <summary>A node's place in the cluster, as far as the node itself can tell.</summary>
internal enum NodeMembership
{
    /// <summary>The node has not been a member since its process started.</summary>
    Starting,

    /// <summary>The node was a member, and is waiting to become one again.</summary>
    Rejoining,

    Member,
}

/// <summary>
/// Decides whether a cluster node should receive new connections. A node that cannot serve is not ready if other nodes
/// can. If no node can, it stays ready, so that clients get a temporary error instead of a refused connection.
/// </summary>
/// <param name="SeesOutage">True if the database does not answer, and no other node is known to reach it.</param>
internal sealed record NodeReadiness(NodeMembership Membership, bool HasLease, bool SeesOutage)
{
    /// <summary>The other nodes in the table that was read last.</summary>
    public ImmutableArray<NodeRow> Others { get; init; } = [];

    /// <summary>The members from which no heartbeats arrive.</summary>
    public ImmutableArray<NodePeer> Silent { get; init; } = [];

    /// <summary>Why the node is not ready, or null if it is ready.</summary>
    public string? Reason
    {
        get
        {
            NodeRow[] serving = [.. Others.Where(node => node.State == NodeState.Up && node.LeaseLeft > TimeSpan.Zero)];
            if (!HasLease && !SeesOutage)
            {
                return "this node has no lease: the database does not answer, or another node has taken its shards";
            }

            // A node that has never joined is not ready even in an outage, or a rolling update would go on without it.
            if (Membership == NodeMembership.Starting
                || (Membership == NodeMembership.Rejoining && serving.Length > 0))
            {
                return serving.Length == 0 ? "this node has not joined the cluster yet"
                    : $"this node is not a member of the cluster: it needs links to {NamesOf(serving)} "
                        + "(see \"mailcluster cluster status\")";
            }

            // One silent peer may have failed together with the database. If several are, the fault is on this side.
            return SeesOutage && serving.Length > 1 && serving.All(node => Silent.Contains(node.Peer))
                ? "this node reaches neither the database nor any other node"
                : null;
        }
    }

    private static string NamesOf(NodeRow[] nodes) => string.Join(", ", nodes.Select(node => node.Name));
}
