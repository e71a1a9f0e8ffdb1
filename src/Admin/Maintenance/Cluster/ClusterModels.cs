using System.ComponentModel;

namespace MailCluster.Frontend.Admin;

public sealed record NodeView(
    string Name,
    [property: Description("joining, up, draining or down")] string State,
    [property: Description("The number of shards that the node owns")] int Shards,
    [property: Description("Time left on its lease, by the database's clock. Negative: expired")] double LeaseSeconds,
    string Address,
    string Version,
    [property: Description("The newest version of the cluster protocol that the node supports")] int WireVersion,
    [property: Description("Identifies one start of a node. It increases across the whole cluster")] long Incarnation,
    [property: Description("The connection from the responding node: self, up, or why it is down")] string Link)
{
    [Description("True if the node is down because it has drained and stopped, as when a cluster is scaled down")]
    public bool HasLeft { get; init; }
}

public sealed record ClusterView(
    [property: Description("The id of the cluster, shared by all nodes of a database")] string Cluster,
    [property: Description("The responding node")] string Node,
    IReadOnlyList<NodeView> Nodes,
    int Shards,
    [property: Description("Shards that are being handed to another node")] int Moving,
    [property: Description("Shards that no node owns")] int Unowned);
