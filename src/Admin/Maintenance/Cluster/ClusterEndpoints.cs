using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Maintenance.Cluster;

/// <summary>The routes of <see cref="ClusterOperations"/>.</summary>
internal static class ClusterEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Cluster");
        api.MapGet("/cluster",
                (Caller caller, ClusterOperations cluster, CancellationToken cancel) =>
                    cluster.ShowAsync(caller, cancel).OkAsync())
            .Describe("showCluster", "Shows the nodes with their states, leases and shards", 404)
            .WithDescription("Returns 404 on a single node (Store.Kind Sqlite).");
        api.MapPost("/cluster/nodes/{name}/drain",
                (string name, Caller caller, ClusterOperations cluster, CancellationToken cancel) =>
                    cluster.DrainAsync(caller, name, cancel).OkAsync())
            .Describe("drainNode", "Tells a node to hand over its shards, finish its sessions and exit", 404)
            .WithDescription("Has the same effect as SIGTERM on that node. Returns without waiting for the drain.");
    }
}
