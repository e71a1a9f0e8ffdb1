using System.Collections.Immutable;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Shards;
using MailCluster.Shared.Cluster;

namespace MailCluster.Cluster;

/// <summary>The settings shared by the successive actor systems with which a node joins the cluster.</summary>
/// <param name="Identity">The node's identity under its first lease. Each later lease has a new incarnation.</param>
internal sealed record ClusterIdentity(
    ClusterAddress Address, NodeIdentity Identity, NodeSetup Node, ShardActors Entities);

/// <summary>Creates the node's cluster ActorSystem for each lease, and gives access to its links.</summary>
internal sealed class ClusterSystems(ClusterIdentity identity, NodeLinks links) : IClusterSystems
{
    public ImmutableArray<NodePeer> Silent => links.Silent;

    public void Expect(ImmutableArray<NodeRow> others) => links.Expect(others);

    public async Task<IClusterSystem> StartAsync(
        MemberDependencies dependencies, NodeLease lease, ShardOwners owners) =>
        await ClusterSystem.StartAsync(dependencies, lease, owners, identity, links).ConfigureAwait(false);

    public Task LeaveAsync() => links.LeaveAsync();
}
