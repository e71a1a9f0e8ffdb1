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

    public async Task<Outcome<ClusterView>> ShowAsync(Caller caller, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadHost) is { } denied)
        {
            return denied;
        }

        if (cluster is null)
        {
            return NoCluster;
        }

        return await DescribeAsync(cluster, cancellationToken);
    }

    public async Task<Outcome<ClusterView>> DrainAsync(
        Caller caller, string name, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        using var audit = caller.Audit("node.drain", null, name).Set("draining", false, true);
        if (cluster is not null)
        {
            var isRunning = await cluster.RequestDrainAsync(name, cancellationToken);
            if (!isRunning)
            {
                return Refusal.NotFound("running node", name);
            }
        }

        return await ShowAsync(caller, cancellationToken);
    }

    private static async Task<ClusterView> DescribeAsync(ClusterNode cluster, CancellationToken cancellationToken)
    {
        var table = await cluster.ReadTableAsync(cancellationToken);
        var shares = table.Shards.Where(shard => shard.Owner is not null)
            .GroupBy(shard => shard.Owner!.Value).ToDictionary(group => group.Key, group => group.Count());
        var links = cluster.Links.Status.ToDictionary(link => link.Peer);
        var nodes = table.Nodes.Select(View).ToArray();
        var moving = table.Shards.Count(shard => cluster.Member.Owners.Find(shard.Shard).Kind == HomeKind.Moving);
        var withoutOwner = table.Shards.Count(shard => shard.Owner is null);
        return new ClusterView(table.Cluster, cluster.Name, nodes, table.Shards.Length, moving, withoutOwner);

        NodeView View(NodeRow node) => new(
            node.Name, node.State.ToString().ToLowerInvariant(), shares.GetValueOrDefault(node.Peer),
            Math.Round(node.LeaseLeft.TotalSeconds, 2), node.Address, node.Version, node.WireVersion,
            node.Incarnation.Value, Link(node))
        {
            HasLeft = node.HasLeft,
        };

        string Link(NodeRow node)
        {
            if (node.Peer == cluster.Member.Owners.Self)
            {
                return "self";
            }

            if (node.State == NodeState.Down)
            {
                return "-";
            }

            if (!links.TryGetValue(node.Peer, out var link))
            {
                return "not yet";
            }

            if (link.UpSince is not null)
            {
                return "up";
            }

            return link.LastError ?? "down";
        }
    }
}
