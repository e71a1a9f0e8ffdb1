using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Remote.Routing;
using MailCluster.Shared.Sending;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Admin.Domains.HostedRouting;

/// <summary>Shows and sets whether mail from outside a domain's tenant follows the MX.</summary>
internal sealed class RoutingOperations(
    CallerDirectory lookup, IDirectoryStore directory, RoutingStore store, DomainRouter router, MxLocator locator)
{
    /// <summary>One page looks up this many domains at the same time.</summary>
    private const int LookupsMax = 50;

    public Task<Outcome<RoutingView>> FindAsync(Caller caller, string name, CancellationToken cancel) =>
        lookup.Domain(caller, Permission.ReadTenant, name, cancel).RunAsync<RoutingView>(async domain =>
        {
            var reason = await router.DecideAsync(domain, null);
            var (delivery, text) = reason switch
            {
                RoutingReason.MxElsewhere => ("mx", "goes to the MX"),
                RoutingReason.LookupFailed => ("deferred", "waits in the queue"),
                _ => ("local", "is delivered here"),
            };
            return new RoutingView(
                NameOf(domain), delivery,
                $"Mail from other tenants and from the host {text}, because {reason.Explain()}.");
        });

    public Task<Refusal?> SetAsync(Caller caller, string name, string routing, CancellationToken cancel) =>
        lookup.Domain(caller, Permission.ChangeHost, name, cancel).RunAsync(async domain =>
        {
            if (routing is not (RoutingRequest.Auto or RoutingRequest.Local))
            {
                return Refusal.Invalid("The routing", $"Use {RoutingRequest.Forms}.");
            }

            var wanted = routing == RoutingRequest.Auto ? DomainRouting.Auto : DomainRouting.Local;
            using var audit = caller.Audit("domain.routing", domain).Set("routing", NameOf(domain), routing);
            await store.SetAsync(domain, wanted, cancel);
            await router.RefreshAsync([domain.Name], cancel);
            return null;
        });

    /// <summary>Lists the domains of earlier versions that have no routing yet, and whose MX is elsewhere.</summary>
    public async Task<Outcome<Page<MisroutedDomain>>> ListMisroutedAsync(
        Caller caller, PageRequest page, CancellationToken cancel)
    {
        if ((caller.Require(Permission.ReadHost) ?? page.Fault) is { } refusal)
        {
            return refusal;
        }

        var limit = Math.Min(page.Rows, LookupsMax);
        var rows = await directory.ListDomainsAsync(page.After, limit, cancel);
        var unset = rows.Where(static row => row.Routing == DomainRouting.Unset).Select(static row => row.Name);
        var found = await locator.SortAsync([.. unset]);
        if (found[MxLocation.Unknown].ToArray() is [_, ..] failed)
        {
            caller.Warn($"The MX lookup failed for {NameList.Write(failed)}. Try again later.");
        }

        return new Page<MisroutedDomain>(
            [.. found[MxLocation.Elsewhere].Select(static name => new MisroutedDomain(name))],
            rows.Length < limit ? null : rows[^1].Name);
    }

    private static string NameOf(DomainRecord domain) =>
        RoutingRules.IsAuto(domain.Routing, domain.TenantLock) ? RoutingRequest.Auto : RoutingRequest.Local;
}
