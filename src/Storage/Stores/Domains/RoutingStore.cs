using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Sending;

namespace MailCluster.Storage.Stores.Domains;

/// <summary>
/// Stores the <see cref="RoutingChoices"/> of domains, their gateways and their last known MX. All of that is read with
/// the domain. Version 0.9.0 knows only the column "routing", so the rest waits for a finished upgrade.
/// </summary>
internal sealed class RoutingStore(ISqlEngine engine)
{
    // These are names in the table domain_setting.
    public const string OfHost = "routing";
    public const string OfTenant = "own_routing";
    public const string Initial = "initial_routing";
    public const string Gateway = "gateway_networks";

    public const string NamesRouting = $"name IN ('{OfHost}', '{OfTenant}', '{Initial}', '{Gateway}')";

    public const string ForgetTenantsChoice = $"DELETE FROM domain_setting WHERE domain = $1 AND name = '{OfTenant}'";

    private const string SetColumn = "UPDATE domain SET routing = $2 WHERE id = $1 AND routing <> $2";

    private const string SetLocation = """
        INSERT INTO domain_mx (domain, name, state, checked, location)
        SELECT id, name, 'unknown', 0, $3 FROM domain WHERE id = $1 AND name = $2
        ON CONFLICT (domain) DO UPDATE SET name = excluded.name, location = excluded.location, checked = 0
        WHERE domain_mx.location <> excluded.location OR domain_mx.name <> excluded.name
        """;

    /// <summary>The rows of a removed domain have its negated id.</summary>
    private const string ListGateways =
        $"SELECT DISTINCT value FROM domain_setting WHERE name = '{Gateway}' AND domain > 0";

    private const string ApplyDefault =
        $"INSERT INTO domain_setting (domain, name, value) SELECT $1, '{Initial}', routing FROM default_routing";

    private const string SetDefault = """
        INSERT INTO default_routing (id, routing) VALUES (1, $1)
        ON CONFLICT (id) DO UPDATE SET routing = excluded.routing WHERE default_routing.routing <> excluded.routing
        """;

    public static bool IsRouting(string name) => name is OfHost or OfTenant or Initial or Gateway;

    /// <summary>Adds what the domain's column and its settings say to its record.</summary>
    /// <param name="lines">The settings that <see cref="NamesRouting"/> selects, or null if there are none.</param>
    public static DomainRecord WithRouting(DomainRecord domain, DomainRouting stored, string? lines)
    {
        var values = lines is null ? null : SettingLines.Parse(lines);
        var choices = new RoutingChoices(stored, Choice(OfHost), Choice(OfTenant), Choice(Initial));
        return domain with
        {
            Routing = choices.InForce,
            RoutingChosenBy = choices.ChosenBy,
            Gateway = values?.GetValueOrDefault(Gateway) is { } networks ? new(networks) : null,
        };

        DomainRouting? Choice(string name) => RoutingChoices.Parse(values?.GetValueOrDefault(name));
    }

    /// <summary>Gives a new domain the host's default. A restored, exported or renamed one is not new.</summary>
    public static ValueTask<int> ApplyDefaultAsync(ISqlSession session, DomainId domain) =>
        session.RunAsync(ApplyDefault, domain.Value);

    /// <summary>Stores the host's choice, which ends that of the tenant.</summary>
    /// <param name="binds">False leaves the choice to the tenant. The routing must then be auto or local.</param>
    public Task SetByHostAsync(DomainRecord domain, DomainRouting routing, bool binds, CancellationToken cancel)
    {
        var isLocal = routing == DomainRouting.Local;
        var column = isLocal ? DomainRouting.Local : DomainRouting.Auto;
        var choice = binds && !isLocal ? RoutingChoices.NameOf(routing) : null;
        return ChangeAsync(domain, WriteAsync, cancel);

        async ValueTask<int> WriteAsync(ISqlSession session)
        {
            var rows = await session.RunAsync(SetColumn, domain.Id.Value, (long)column).ConfigureAwait(false);
            rows += await DomainSettingStore.SetAsync(session, domain.Id, OfHost, choice).ConfigureAwait(false);
            return rows + await session.RunAsync(ForgetTenantsChoice, domain.Id.Value).ConfigureAwait(false);
        }
    }

    public Task SetByTenantAsync(DomainRecord domain, DomainRouting routing, CancellationToken cancel) => ChangeAsync(
        domain, session => DomainSettingStore.SetAsync(session, domain.Id, OfTenant, RoutingChoices.NameOf(routing)),
        cancel);

    /// <param name="networks">Null if the domain has no gateway.</param>
    public Task SetGatewayAsync(DomainRecord domain, string? networks, CancellationToken cancel) =>
        ChangeAsync(domain, session => DomainSettingStore.SetAsync(session, domain.Id, Gateway, networks), cancel);

    public async Task SetLocationAsync(DomainRecord domain, MxLocation location)
    {
        using var bookkeeping = new Bookkeeping();
        await ChangeAsync(
            domain, session => session.RunAsync(SetLocation, domain.Id.Value, domain.Name, (long)location),
            CancellationToken.None).ConfigureAwait(false);
    }

    /// <summary>Returns the networks of all domains' gateways, or null if there is none.</summary>
    public async ValueTask<GatewayNetworks?> ListGatewaysAsync(CancellationToken cancel)
    {
        var lists = await engine.ReadAsync(
            static session => session.ListAsync(ListGateways, static row => row.Text(0)), cancel).ConfigureAwait(false);
        var networks = lists.SelectMany(static list => list.Split(' ')).Distinct().Order(StringComparer.Ordinal);
        return lists.IsEmpty ? null : new(string.Join(' ', networks));
    }

    public async ValueTask<DomainRouting> FindDefaultAsync(CancellationToken cancel)
    {
        var name = await engine.ReadAsync(
            static session => session.FindAsync("SELECT routing FROM default_routing", static row => row.Text(0)),
            cancel).ConfigureAwait(false);
        return RoutingChoices.Parse(name) ?? DomainRouting.Auto;
    }

    public Task SetDefaultAsync(DomainRouting routing, CancellationToken cancel) => engine.WriteAsync(
        session => routing == DomainRouting.Auto
            ? session.RunAsync("DELETE FROM default_routing")
            : session.RunAsync(SetDefault, RoutingChoices.NameOf(routing)),
        cancel);

    /// <param name="change">Returns the number of changed rows.</param>
    private Task<int> ChangeAsync(
        DomainRecord domain, Func<ISqlSession, ValueTask<int>> change, CancellationToken cancel) =>
        engine.ChangeAsync(
            DirectoryScope.Of(domain),
            async session =>
            {
                var rows = await change(session).ConfigureAwait(false);
                if (rows > 0)
                {
                    await LostAddressStore.MarkAsync(session, domain.Id, domain.Name).ConfigureAwait(false);
                }

                return rows;
            },
            rows => rows > 0 ? ChangeNotice.OfDomain(domain.Name, Topics.Private) : default, cancel);
}
