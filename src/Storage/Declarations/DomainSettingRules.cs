using MailCluster.Storage.Stores.Domains;
using MailCluster.Storage.Upgrades;

namespace MailCluster.Storage.Declarations;

/// <summary>Says how the rows of the table domain_setting are imported.</summary>
internal static class DomainSettingRules
{
    /// <summary>The routings local and gateway take the mail of other tenants, so they need trust.</summary>
    public static Authority AuthorityOf(SavedRow row) => (row["name"], row["value"]) switch
    {
        ("dkim_algorithms" or "dkim_rotation_days" or "mta_sts_mode", _) => Authority.Tenant,
        (RoutingStore.OfTenant, "auto" or "remote") => Authority.Tenant,
        (RoutingStore.OfHost or RoutingStore.Initial, "auto" or "remote") => Authority.Host,
        _ => Authority.Trusted,
    };

    public static async ValueTask<string?> FindObstacleAsync(ISqlSession session, SavedRow row)
    {
        if (!RoutingStore.IsRouting(row["name"]))
        {
            return await PolicyFeatures.FindMissingPoolAsync(session, row).ConfigureAwait(false);
        }

        return await UpgradeStore.FindImportObstacleAsync(session).ConfigureAwait(false);
    }
}
