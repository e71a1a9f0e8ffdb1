using MailCluster.Admin.Commands;
using MailCluster.Admin.Domains;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Stores.Migration.Settings;

namespace MailCluster.Admin.Migration.Moves;

/// <summary>The reading requests of <see cref="MovedDataEndpoints"/>.</summary>
internal static class MovedDataClient
{
    public const string TooOld = "A cluster runs MailCluster 0.7.0, which cannot list its passwords and settings for a "
        + "move. Upgrade all nodes of both clusters, and repeat the command. The copied mail stays valid.";

    public static string PathOf(OwnerKind kind, string name) =>
        $"moves/{kind.ToString().ToLowerInvariant()}/{AdminClient.Escape(name)}/settings";

    public static Task<MovedSettings> ReadSettingsAsync(
        this AdminClient cluster, OwnerKind kind, string name, bool withRows, CancellationToken cancel) =>
        cluster.GetAsync(
            PathOf(kind, name) + (withRows ? "?rows=true" : ""), MovedDataJson.Default.MovedSettings, cancel);

    public static Task<MovedCollections> ReadCollectionsAsync(
        this AdminClient cluster, string address, CancellationToken cancel) => cluster.GetAsync(
        $"users/{AdminClient.Escape(address)}/move/collections", MovedDataJson.Default.MovedCollections, cancel);

    /// <summary>Returns null if there is no such tenant, or the cluster is too old.</summary>
    public static Task<TenantRoster?> FindRosterAsync(
        this AdminClient cluster, string tenant, CancellationToken cancel) =>
        cluster.FindAsync($"tenants/{AdminClient.Escape(tenant)}/move", MovedDataJson.Default.TenantRoster, cancel);

    /// <summary>Returns the tenant of the first domain that the cluster has, or null.</summary>
    public static async Task<string?> FindTenantAsync(
        this AdminClient cluster, IEnumerable<string> domains, CancellationToken cancel)
    {
        foreach (var name in domains)
        {
            if (await cluster.FindAsync($"domains/{AdminClient.Escape(name)}", DomainJson.Default.DomainView, cancel)
                is { Pending: null } domain)
            {
                return domain.Tenant;
            }
        }

        return null;
    }

    /// <summary>Returns true if the cluster has the user's domain, but not these routes.</summary>
    public static async Task<bool> IsTooOldAsync(this AdminClient cluster, string address, CancellationToken cancel) =>
        await cluster.FindTenantAsync([address[(address.LastIndexOf('@') + 1)..]], cancel) is { } tenant
        && await cluster.FindRosterAsync(tenant, cancel) is null;
}
