using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Maintenance.Reload;

/// <summary>The route of <see cref="ReloadOperations"/>.</summary>
internal static class ReloadEndpoints
{
    public static void Map(RouteGroupBuilder admin) => admin.Tagged("Cluster").MapPost("/reload",
            (Caller caller, ReloadOperations reload, CancellationToken cancel) =>
                reload.ReloadAsync(caller, cancel).OkAsync())
        .Describe("reloadConfiguration", "Applies the configuration file to the node that answers", 409)
        .WithDescription("Has the same effect as SIGHUP. If the file is not valid, nothing changes.");
}
