using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Maintenance.Upgrades;

/// <summary>The routes of <see cref="UpgradeOperations"/>.</summary>
internal static class UpgradeEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Cluster");
        api.MapGet("/upgrade",
                (Caller caller, UpgradeOperations upgrade, CancellationToken cancel) =>
                    upgrade.FindAsync(caller, cancel).OkAsync())
            .Describe("getUpgrade", "Shows whether the upgrade is finished, and which nodes are still old");
        api.MapPost("/upgrade/finish",
                (Caller caller, UpgradeOperations upgrade, CancellationToken cancel) =>
                    upgrade.FinishAsync(caller, cancel).OkAsync())
            .Describe("finishUpgrade", "Finishes the upgrade; the previous version cannot start afterwards", 409);
    }
}
