using MailCluster.Admin.Http;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Outbound.Pools;

/// <summary>The routes of <see cref="PoolOperations"/>.</summary>
internal static class PoolEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Sending");
        api.MapGet("/pools",
                ([AsParameters] PageRequest page, Caller caller, PoolOperations pools, CancellationToken cancel) =>
                    pools.ListAsync(caller, page, cancel).OkAsync())
            .Describe("listPools", "Lists the pools of source addresses, and the nodes that have each address");
        api.MapGet("/pools/{name}",
                (string name, Caller caller, PoolOperations pools, CancellationToken cancel) =>
                    pools.FindAsync(caller, name, cancel).OkAsync())
            .Describe("getPool", "Shows a pool of source addresses", 404);
        api.MapPut("/pools/{name}",
                (string name, NewPool pool, Caller caller, PoolOperations pools, CancellationToken cancel) =>
                    pools.SetAsync(caller, name, pool, cancel).OkAsync())
            .Describe("setPool", "Adds a pool of source addresses, or replaces its addresses", 409)
            .WithDescription("An address that no node has is accepted, and is reported in \"problem\".")
            .WritesBack(PoolWriteBack.Rule);
        api.MapDelete("/pools/{name}",
                (string name, Caller caller, PoolOperations pools, CancellationToken cancel) =>
                    pools.RemoveAsync(caller, name, cancel).NoContentAsync())
            .Describe("removePool", "Removes a pool that is not assigned", 404, 409);
    }
}
