using MailCluster.Actors.Cluster;
using MailCluster.Frontend.Cluster;
using MailCluster.Shared.Cluster;
using Microsoft.AspNetCore.Http.HttpResults;

namespace MailCluster.Frontend.Admin;

/// <summary>Who is there and who has what; any node tells, and any node takes another one out.</summary>
internal static class ClusterEndpoints
{
    private const string Tag = "Cluster";

    public static void Map(RouteGroupBuilder admin)
    {
        admin.MapGet("/cluster", ShowAsync).WithTags(Tag).WithName("showCluster")
            .WithSummary("Nodes, their states, leases and shards")
            .WithDescription("404 on a node with a store of its own (Store.Kind Sqlite).")
            .ProducesProblem(StatusCodes.Status404NotFound);
        admin.MapPost("/cluster/nodes/{name}/drain", DrainAsync).WithTags(Tag).WithName("drainNode")
            .WithSummary("Has a node hand its shards over, let its sessions finish, and end")
            .WithDescription("Answers at once, with what the table says then; as SIGTERM on that node.")
            .ProducesProblem(StatusCodes.Status404NotFound);
    }

    private static async Task<Results<Ok<ClusterView>, ProblemHttpResult>> ShowAsync(
        IServiceProvider services, CancellationToken cancellationToken) =>
        services.GetService<ClusterNode>() is { } cluster
            ? TypedResults.Ok(await DescribeAsync(cluster, cancellationToken))
            : Alone();

    private static async Task<Results<Ok<ClusterView>, ProblemHttpResult>> DrainAsync(
        string name, IServiceProvider services, CancellationToken cancellationToken)
    {
        if (services.GetService<ClusterNode>() is not { } cluster)
        {
            return Alone();
        }

        return await cluster.RequestDrainAsync(name, cancellationToken)
            ? TypedResults.Ok(await DescribeAsync(cluster, cancellationToken))
            : AdminProblem.NotFound("node that runs", name);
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
                node.Incarnation.Value, Link(node)))],
            table.Shards.Length,
            table.Shards.Count(shard => cluster.Member.Homes.Find(shard.Shard).Kind == HomeKind.Moving),
            table.Shards.Count(shard => shard.Owner is null));

        string Link(NodeRow node) =>
            node.Peer == cluster.Member.Homes.Self ? "self"
            : node.State == NodeState.Down ? "-"
            : !links.TryGetValue(node.Peer, out var link) ? "not yet"
            : link.UpSince is not null ? "up"
            : link.LastError ?? "down";
    }

    private static ProblemHttpResult Alone() => TypedResults.Problem(
        "This node has a store of its own (Store.Kind Sqlite); a cluster stands on PostgreSql.",
        statusCode: StatusCodes.Status404NotFound, title: "No cluster");
}
