using System.Diagnostics.Metrics;
using System.Net;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Remote.Routing;
using MailCluster.Shared;
using MailCluster.Shared.Sending;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Admin.Domains.HostedRouting;

/// <summary>
/// Looks up the MX of a hosted domain when its mail needs a decision, and stores each change. So a customer who leaves
/// without notice is seen at the next message, and an unchanged MX costs no round trip to the store.
/// </summary>
/// <param name="services">Provides the resolver, which is created at the first lookup.</param>
internal sealed class DomainRouter(
    OutboundOptions outbound, IDirectoryStore directory, RoutingStore store,
    IServiceProvider services, IMeterFactory meters, TimeProvider time) : IDomainRouter
{
    private const int DomainsMax = 20_000;

    /// <summary>Further domains of one request are looked up at their first message.</summary>
    private const int RefreshedMax = 20;

    private static readonly TimeSpan s_lifetime = TimeSpan.FromSeconds(30);

    /// <summary>After this time, the last known state applies while the lookup continues.</summary>
    private static readonly TimeSpan s_wait = TimeSpan.FromSeconds(2);

    /// <summary>A host without DNS must not delay each message.</summary>
    private static readonly TimeSpan s_waitWithoutResolver = TimeSpan.FromMilliseconds(200);

    private readonly BoundedCache<(DomainId, string), Lookup> _lookups = new(DomainsMax, s_lifetime, time);
    private readonly Counter<long> _results = meters.Create("MailCluster").CreateCounter<long>(
        "mailcluster.routing.lookups", "{lookup}",
        "MX lookups for hosted domains, by result: here, elsewhere, nowhere or unknown.");

    private readonly Lock _starting = new();
    private volatile bool _isResolverDown;

    public async ValueTask<RoutingReason> DecideAsync(DomainRecord domain, IPAddress? relayClient)
    {
        if (DecideBySettings(domain) is { } settled)
        {
            return settled;
        }

        var lookup = Begin(domain, isForced: false);
        await lookup.Waited;
        var found = new Answer(MxFinding.Failed, !_isResolverDown);
        if (lookup.Finding.IsCompleted)
        {
            found = await lookup.Finding;
        }

        if (relayClient is not null && IsGateway(domain, found.Mx, SpecialNetworks.Plain(relayClient)))
        {
            return RoutingReason.FromGateway;
        }

        var reason = RoutingRules.DecideByDns(found.Mx.Location, domain.LastMx, found.ResolverWorks);
        if (domain.Routing == DomainRouting.Remote)
        {
            return RoutingRules.ForRemote(reason);
        }

        return reason == RoutingReason.MxElsewhere && found.Mx.IsImplicit ? RoutingReason.AddressElsewhere : reason;
    }

    public Task<bool> AwaitsProofAsync(string domain, bool isMxHere) =>
        services.GetRequiredService<EarlyMail>().AwaitsProofAsync(domain, isMxHere);

    public ValueTask<bool> IsAnyGatewayAsync(IPAddress client) =>
        services.GetRequiredService<DeclaredGateways>().ContainsAsync(client);

    public void NoteArrival(DomainRecord domain)
    {
        if (domain.LastMx == MxLocation.Elsewhere && DecideBySettings(domain) is null)
        {
            _ = Begin(domain, isForced: false);
        }
    }

    public async Task<bool> IsBackupMxAsync(DomainRecord domain) =>
        await services.GetRequiredService<MxLocator>().FindAsync(domain.Name, countsBackups: true)
            is { Location: MxLocation.Here };

    /// <summary>Looks up those of the domains that follow their MX now, and tells all nodes of a change.</summary>
    public async Task RefreshAsync(IEnumerable<string> names, CancellationToken cancel)
    {
        if (!outbound.IsOn)
        {
            return;
        }

        List<Task> lookups = [];
        foreach (var name in names.Take(RefreshedMax))
        {
            if (await directory.FindDomainAsync(name, cancel) is { } domain && DecideBySettings(domain) is null)
            {
                lookups.Add(Begin(domain, isForced: true).Saved);
            }
        }

        await WaitAsync(Task.WhenAll(lookups), s_wait);
    }

    /// <summary>Returns the <see cref="RoutingAdvice"/> for the domain as it is stored now.</summary>
    public async Task<string[]> AdviseAsync(string name, CancellationToken cancel)
    {
        if (await directory.FindDomainAsync(name, cancel) is not { } domain)
        {
            return [];
        }

        return [.. RoutingAdvice.For(domain, await DecideAsync(domain, null))];
    }

    private static bool IsGateway(DomainRecord domain, MxFinding mx, IPAddress client) =>
        mx.Addresses.Contains(client) || domain.Trusts(client);

    private RoutingReason? DecideBySettings(DomainRecord domain) =>
        RoutingRules.DecideBySettings(domain.Routing, domain.TenantLock, outbound.IsOn);

    private async Task WaitAsync(Task lookup, TimeSpan limit) =>
        await lookup.WaitAsync(_isResolverDown ? s_waitWithoutResolver : limit, time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private Lookup Begin(DomainRecord domain, bool isForced)
    {
        var key = (domain.Id, domain.Name);
        lock (_starting)
        {
            // If the stored state has changed, another node may have a newer answer than this one. A lock is often the
            // first sign that a customer has left.
            if (!isForced && _lookups.TryGet(key, out var recent) && recent.Domain == domain)
            {
                return recent;
            }

            // The write must not take the audit entry of the request that has caused the lookup.
            using var detached = ExecutionContext.SuppressFlow();
            var finding = Task.Run(() => FindAsync(domain));
            var waited = WaitAsync(finding, domain.LastMx == MxLocation.Unknown ? MxLocator.Timeout + s_wait : s_wait);
            var lookup = new Lookup(domain, finding, waited, Task.Run(() => SaveAsync(domain, finding)));
            _lookups.Set(key, lookup);
            return lookup;
        }
    }

    private async Task<Answer> FindAsync(DomainRecord domain)
    {
        var locator = services.GetRequiredService<MxLocator>();
        var probe = domain.LastMx == MxLocation.Unknown ? ProbeAsync(locator, domain) : null;
        var found = await locator.FindAsync(domain.Name);
        var resolverWorks = found.Location != MxLocation.Unknown;
        if (found is { IsImplicit: true, Location: MxLocation.Elsewhere })
        {
            found = await WithoutWebServerAsync(domain, found);
        }

        if (!resolverWorks)
        {
            resolverWorks = await (probe ?? Task.FromResult(!_isResolverDown));
        }

        _isResolverDown = !resolverWorks;
        _results.Add(1, new KeyValuePair<string, object?>("result", found.Location.ToString().ToLowerInvariant()));
        return new(found, resolverWorks);
    }

    /// <summary>An owner who has proved the domain wants its mail here, and DNS names no other mail server.</summary>
    private async Task<MxFinding> WithoutWebServerAsync(DomainRecord domain, MxFinding byAddress)
    {
        try
        {
            var isProved = await services.GetRequiredService<DomainProofs>().WasProvedAsync(domain, default);
            return isProved ? new(MxLocation.Nowhere, []) : byAddress;
        }
        catch (StoreUnavailableException)
        {
            return MxFinding.Failed;
        }
    }

    /// <summary>An answer ends an outage at once, so that the mail of a slow domain is deferred again.</summary>
    private async Task<bool> ProbeAsync(MxLocator locator, DomainRecord domain)
    {
        var works = await locator.ResolverWorksAsync(domain.Name);
        if (works)
        {
            _isResolverDown = false;
        }

        return works;
    }

    private async Task SaveAsync(DomainRecord domain, Task<Answer> finding)
    {
        var location = (await finding).Mx.Location;
        if (location == MxLocation.Unknown || location == domain.LastMx)
        {
            return;
        }

        try
        {
            await store.SetLocationAsync(domain, location);
        }
        catch (StoreUnavailableException)
        {
            // The result applies on this node, and the next lookup stores it.
        }
    }

    private sealed record Answer(MxFinding Mx, bool ResolverWorks);

    /// <param name="Domain">The stored state when the lookup began.</param>
    /// <param name="Waited">Ends with the lookup, or when mail has waited long enough for it.</param>
    private sealed record Lookup(DomainRecord Domain, Task<Answer> Finding, Task Waited, Task Saved);
}
