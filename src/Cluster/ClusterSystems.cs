using System.Collections.Immutable;
using Akka.Actor;
using Akka.Actor.Setup;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Runtime;
using MailCluster.Shared.Cluster;

namespace MailCluster.Frontend.Cluster;

/// <summary>What one node's systems of the cluster have in common, one after the other.</summary>
/// <param name="Identity">Under the first lease; each next one has its own start of the node.</param>
/// <param name="Links">How the systems are connected: <see cref="NodeLinks.At"/>.</param>
internal sealed record ClusterPlace(ClusterAddress Address, LinkIdentity Identity, NodeSetup Node, Setup Links)
{
    /// <summary>What a shard's one entity is: by default it speaks for the node's residents.</summary>
    public Func<ShardClaims, ShardHomes, string, Props> Entity { get; init; } = ShardEntity.Props;
}

/// <summary>A node's ActorSystems in the cluster, one after the other, and its links in the present one.</summary>
internal sealed class ClusterSystems(ClusterPlace place, NodeLinks links) : IClusterSystems
{
    public ImmutableArray<NodePeer> Silent => links.Silent;

    public void Expect(ImmutableArray<NodeRow> others) => links.Expect(others);

    public async Task<IClusterSystem> StartAsync(MemberParts parts, NodeLease lease, ShardHomes homes) =>
        await ClusterSystem.StartAsync(parts, lease, homes, place, links).ConfigureAwait(false);

    public Task LeaveAsync() => links.LeaveAsync();
}
