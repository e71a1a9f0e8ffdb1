using MailCluster.Actors.Cluster;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Domains.DnsRecords;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Remote.Routing;
using MailCluster.Remote.Signing;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sending;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Admin.Domains.HostedRouting;

/// <summary>Shows and sets where the mailboxes of a hosted domain are, and which gateway is in front of them.</summary>
internal sealed class RoutingOperations(
    CallerDirectory lookup, IDirectoryStore directory, RoutingStore store, DomainRouter router, MxLocator locator,
    DomainProofs proofs, MxMonitor monitor, UpgradeGate gate)
{
    /// <summary>One page looks up this many domains at the same time.</summary>
    private const int LookupsMax = 50;

    private static readonly Refusal UnknownRouting = Refusal.Invalid("The routing", $"Use {RoutingRequest.Forms}.");

    public Task<Outcome<RoutingView>> FindAsync(Caller caller, string name, CancellationToken cancel) =>
        lookup.Domain(caller, Permission.ReadTenant, name, cancel).RunAsync<RoutingView>(async domain =>
        {
            var reason = await router.DecideAsync(domain, null);
            var (delivery, text) = reason switch
            {
                RoutingReason.AddressElsewhere => ("mx", "goes to another server"),
                _ when reason.IsElsewhere() => ("mx", "goes to the MX"),
                RoutingReason.LookupFailed => ("deferred", "waits in the queue"),
                _ => ("local", "is delivered here"),
            };
            var senders = domain.Routing == DomainRouting.Remote ? "all tenants" : "other tenants";
            var explanation = $"Mail from {senders} and from the host {text}, because {reason.Explain()}.";
            return new RoutingView(NameOf(domain), delivery, explanation)
            {
                ChosenBy = NameOf(domain.RoutingChosenBy),
                GatewayNetworks = domain.Gateway?.ToTexts() ?? [],
                Warnings = [.. RoutingAdvice.For(domain, reason)],
            };
        });

    public Task<Refusal?> SetAsync(Caller caller, string name, string routing, CancellationToken cancel) =>
        lookup.Domain(caller, Permission.ChangeTenant, name, cancel).RunAsync(async domain =>
        {
            if (RoutingChoices.Parse(routing) is not { } wanted)
            {
                return UnknownRouting;
            }

            var isHost = caller.May(Permission.ChangeHost);
            var refusal = isHost ? null : RefuseTenant(domain, wanted);
            refusal ??= await RefuseUntilUpgradedAsync(wanted, cancel);
            if (refusal is null && !isHost && wanted == DomainRouting.Gateway && domain.Routing != wanted)
            {
                refusal = await proofs.RequireAsync(domain, cancel);
            }

            if (refusal is not null)
            {
                return refusal;
            }

            // "domain follow-mx" only gives an old domain what a new one has, which binds no tenant.
            var binds = domain.Routing != DomainRouting.Unset || wanted != DomainRouting.Auto;
            binds &= await gate.IsOpenAsync(cancel);
            using (caller.Audit("domain.routing", domain).Set("routing", NameOf(domain), routing))
            {
                if (isHost)
                {
                    await store.SetByHostAsync(domain, wanted, binds, cancel);
                }
                else
                {
                    await store.SetByTenantAsync(domain, wanted, cancel);
                }
            }

            await RefreshAsync(domain, wanted, cancel);
            return null;
        });

    /// <summary>Ends all choices. The domain gets the default from when it was added, or else auto.</summary>
    public Task<Refusal?> ResetAsync(Caller caller, string name, CancellationToken cancel) =>
        lookup.Domain(caller, Permission.ChangeHost, name, cancel).RunAsync(async domain =>
        {
            using (caller.Audit("domain.routing", domain).Set("routing", NameOf(domain), null))
            {
                await store.SetByHostAsync(domain, DomainRouting.Auto, binds: false, cancel);
            }

            var reset = await directory.FindDomainAsync(domain.Name, cancel);
            await RefreshAsync(domain, reset?.Routing ?? DomainRouting.Auto, cancel);
            return (Refusal?)null;
        });

    /// <summary>Only the host names the networks, because their mail skips the checks of the client.</summary>
    public Task<Refusal?> SetGatewayAsync(
        Caller caller, string name, GatewayRequest request, CancellationToken cancel) =>
        lookup.Domain(caller, Permission.ChangeHost, name, cancel).RunAsync(async domain =>
        {
            var networks = NetworkList.Read(request.Networks);
            if (networks.IsRefused)
            {
                return networks.Refusal;
            }

            if (networks.Value.Length == 0 && request.Networks.Count > 0)
            {
                return Refusal.Invalid("The list of networks", "It has only comments.");
            }

            var stored = networks.Value.Length == 0 ? null : string.Join(' ', networks.Value);
            if (stored is not null && await gate.FindRefusalAsync("A gateway", cancel) is { } upgrading)
            {
                return Refusal.Upgrading(upgrading);
            }

            using var audit = caller.Audit("domain.gateway", domain).Set("networks", domain.Gateway?.Stored, stored);
            await store.SetGatewayAsync(domain, stored, cancel);
            return null;
        });

    public async Task<Outcome<RoutingRequest>> FindDefaultAsync(Caller caller, CancellationToken cancel)
    {
        if (caller.Require(Permission.ReadHost) is { } denied)
        {
            return denied;
        }

        return new RoutingRequest(RoutingChoices.NameOf(await store.FindDefaultAsync(cancel)));
    }

    /// <summary>Sets the routing of the domains that are added from now on.</summary>
    public async Task<Refusal?> SetDefaultAsync(Caller caller, string routing, CancellationToken cancel)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        if (RoutingChoices.Parse(routing) is not { } wanted)
        {
            return UnknownRouting;
        }

        if (wanted != DomainRouting.Auto && await gate.FindRefusalAsync("A default routing", cancel) is { } upgrading)
        {
            return Refusal.Upgrading(upgrading);
        }

        var before = RoutingChoices.NameOf(await store.FindDefaultAsync(cancel));
        using var audit = caller.Audit("domain.default-routing", null, "new domains").Set("routing", before, routing);
        await store.SetDefaultAsync(wanted, cancel);
        return null;
    }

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

    private static string NameOf(DomainRecord domain)
    {
        var isUnset = domain.Routing == DomainRouting.Unset;
        return RoutingChoices.NameOf(isUnset ? RoutingRules.ActsAs(domain.Routing, domain.TenantLock) : domain.Routing);
    }

    private static string? NameOf(Party chooser) => chooser switch
    {
        Party.Host => RoutingView.ByHost,
        Party.Tenant => RoutingView.ByTenant,
        _ => null,
    };

    /// <summary>A tenant may choose gateway and remote, and may go back from those to auto.</summary>
    private static Refusal? RefuseTenant(DomainRecord domain, DomainRouting wanted)
    {
        var mayGoBack = domain.RoutingChosenBy == Party.Tenant || !RoutedRecords.WantsOwnMx(domain.Routing);
        if (wanted == DomainRouting.Local || (wanted == DomainRouting.Auto && !mayGoBack))
        {
            return Refusal.HostOnly;
        }

        return domain.RoutingChosenBy == Party.Host
            ? Refusal.Forbidden($"The host has chosen the routing {NameOf(domain)}. Ask the host to change it.")
            : null;
    }

    private async Task<Refusal?> RefuseUntilUpgradedAsync(DomainRouting wanted, CancellationToken cancel)
    {
        if (wanted is DomainRouting.Auto or DomainRouting.Local)
        {
            return null;
        }

        var reason = await gate.FindRefusalAsync($"The routing {RoutingChoices.NameOf(wanted)}", cancel);
        return reason is null ? null : Refusal.Upgrading(reason);
    }

    /// <summary>Looks the MX up for the new routing, which also decides whether the lists warn of it.</summary>
    private async Task RefreshAsync(DomainRecord before, DomainRouting routing, CancellationToken cancel)
    {
        await router.RefreshAsync([before.Name], cancel);
        if (!RoutedRecords.WantsOwnMx(routing) || !RoutedRecords.WantsOwnMx(before.Routing))
        {
            await monitor.CheckAsync([new(before.Id, before.Name)], MxMonitor.ListTimeout, cancel);
        }
    }
}
