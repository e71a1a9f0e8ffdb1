using MailCluster.Actors.Cluster;
using MailCluster.Admin.Operations;
using MailCluster.Cluster;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Cluster;

namespace MailCluster.Admin.Maintenance.Cluster;

/// <summary>Shows the cluster and drains its nodes. Any node can do both.</summary>
/// <param name="cluster">Null on a single node.</param>
internal sealed class ClusterOperations(ClusterNode? cluster = null)
{
    private static readonly Refusal NoCluster = new(
        RefusalKind.NotFound, "No cluster",
        "This is a single node (Store.Kind Sqlite). A cluster needs Store.Kind PostgreSql.");

    public async Task<Outcome<ClusterView>> ShowAsync(Caller caller, CancellationToken cancellationToken) =>
        caller.Require(Permission.ReadHost) is { } denied ? denied
        : cluster is null ? NoCluster
        : await DescribeAsync(cluster, cancellationToken);

    public async Task<Outcome<ClusterView>> DrainAsync(
        Caller caller, string name, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        using var audit = caller.Audit("node.drain", null, name).Set("draining", false, true);
        return cluster is not null && !await cluster.RequestDrainAsync(name, cancellationToken)
            ? Refusal.NotFound("running node", name)
            : await ShowAsync(caller, cancellationToken);
    }

    private static async Task<ClusterView> DescribeAsync(ClusterNode cluster, CancellationToken cancellationToken)
    {
        var table = await cluster.ReadTableAsync(cancellationToken);
        var shares = table.Shards.Where(shard => shard.Owner is not null)
            .GroupBy(shard => shard.Owner!.Value).ToDictionary(group => group.Key, group => group.Count());
        var links = cluster.Links.Status.ToDictionary(link => link.Peer);
        return new ClusterView(
            table.Cluster,
            cluster.Name,
            [.. table.Nodes.Select(node => new NodeView(
                node.Name, node.State.ToString().ToLowerInvariant(), shares.GetValueOrDefault(node.Peer),
                Math.Round(node.LeaseLeft.TotalSeconds, 2), node.Address, node.Version, node.WireVersion,
                node.Incarnation.Value, Link(node)) { HasLeft = node.HasLeft })],
            table.Shards.Length,
            table.Shards.Count(shard => cluster.Member.Owners.Find(shard.Shard).Kind == HomeKind.Moving),
            table.Shards.Count(shard => shard.Owner is null));

        string Link(NodeRow node) =>
            node.Peer == cluster.Member.Owners.Self ? "self"
            : node.State == NodeState.Down ? "-"
            : !links.TryGetValue(node.Peer, out var link) ? "not yet"
            : link.UpSince is not null ? "up"
            : link.LastError ?? "down";
    }
}
