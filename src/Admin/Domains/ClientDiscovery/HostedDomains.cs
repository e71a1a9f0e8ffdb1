using MailCluster.Actors.Accounts;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Admin.Domains.ClientDiscovery;

/// <summary>Caches the settings of domains for discovery requests, which anybody can send.</summary>
internal sealed class HostedDomains(MailProfiles profiles, IDirectoryStore directory, DomainSettingStore settings)
{
    private const int BytesPerDomain = 400;

    private readonly ProfileTable<string, Hosted?> _domains = new(profiles.Cache, "discovery")
    {
        Read = async (name, cancellationToken) =>
        {
            if (await directory.FindDomainAsync(name, cancellationToken) is not { } found)
            {
                return null;
            }

            var own = await settings.FindAsync(found.Name, cancellationToken);
            var off = await settings.FindOffAsync(found.Tenant, cancellationToken);
            var tenant = await profiles.GetAsync(found.Tenant);
            return new(found, tenant.Plan, own with { Off = off });
        },
        DependsOn = static (name, hosted) =>
        [
            .. DirectoryTables.DependenciesOf(name, hosted?.Domain), Dependency.OfPlan(hosted?.Plan, Topics.Directory),
        ],
        SizeOf = static (name, hosted) => hosted is null ? EntrySize.OfMissing(name) : new(BytesPerDomain),
    };

    /// <summary>Returns null if the domain is not hosted here.</summary>
    /// <exception cref="StoreUnavailableException">The domain is not cached and cannot be read.</exception>
    public async ValueTask<DomainSettings?> FindAsync(string domain, CancellationToken cancellationToken) =>
        (await _domains.GetSharedAsync(domain, cancellationToken))?.Settings;

    private sealed record Hosted(DomainRecord Domain, string? Plan, DomainSettings Settings);
}
