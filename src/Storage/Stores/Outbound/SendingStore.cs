using System.Collections.Immutable;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Text;

namespace MailCluster.Storage.Stores.Outbound;

/// <summary>The host, tenant, domain, user or destination to which sending settings belong.</summary>
/// <param name="Key">The id (0 for the host), or the name of a destination.</param>
internal readonly record struct SendingOwner(SendingLevel Level, object Key)
{
    public static SendingOwner Host { get; } = new(SendingLevel.Host, 0L);

    public DirectoryScope Scope => Level switch
    {
        SendingLevel.Tenant => DirectoryScope.Of(new TenantId((long)Key)),
        SendingLevel.Domain => DirectoryScope.Of(new DomainId((long)Key)),
        SendingLevel.User => DirectoryScope.OfLogin((long)Key),
        _ => DirectoryScope.Host,
    };

    public ChangeNotice Notice => Level switch
    {
        SendingLevel.Tenant => ChangeNotice.Of(new TenantId((long)Key), Topics.Mail),
        SendingLevel.Domain => ChangeNotice.Of(new DomainId((long)Key), Topics.Mail),
        SendingLevel.User => ChangeNotice.Of(new AccountId((long)Key), Topics.Mail),
        _ => ChangeNotice.OfHost(Topics.Mail),
    };

    /// <summary>The table of the settings, and its column for the owner.</summary>
    public (string Table, string Column) Location => Level switch
    {
        SendingLevel.Domain => ("domain_setting", "domain"),
        SendingLevel.User => ("account_sending", "account"),
        SendingLevel.Destination => ("destination_sending", "destination"),
        _ => ("tenant_sending", "tenant"),
    };

    /// <summary>Selects the names and values, with those of a tenant's or user's plan.</summary>
    /// <param name="id">The expression for the owner's key.</param>
    public SqlQuery<(string Name, string Value)> Values(string id)
    {
        var own = SqlQuery.Select<(string, string)>($"FROM {Location.Table} WHERE {Location.Column} = {id}", fields =>
        {
            var name = fields.Text("name");
            var value = fields.Text("value");
            return row => (name(row), value(row));
        });
        return Level is not (SendingLevel.Tenant or SendingLevel.User) ? own : own.Append($"""
            UNION ALL SELECT '{SendingSetting.PlanPrefix}' || name, value FROM plan_sending
            WHERE plan = (SELECT h.plan FROM {Location.Column} h WHERE h.id = {id})
            """);
    }
}

/// <summary>Stores sending settings and send-as grants. All nodes are notified of a change.</summary>
internal sealed class SendingStore(ISqlEngine engine) : ISendingStore
{
    /// <summary>Every node holds all destinations in memory.</summary>
    public const int DestinationsMax = 10_000;

    public const int GrantsPerUserMax = 1000;

    /// <summary>Matches the rows that assign a pool. It is the condition of their indexes.</summary>
    public const string NamesPool = "name IN ('pool', 'forwardPool')";

    private const string TenantsWithPool =
        $"SELECT tenant FROM tenant_sending WHERE {NamesPool} AND name = 'pool' AND value <> $1 UNION ALL "
        + "SELECT coalesce((SELECT tenant FROM domain d WHERE d.id = s.domain), 0) FROM domain_setting s "
        + $"WHERE {NamesPool} AND name = 'pool' AND value <> $1 UNION ALL SELECT id FROM tenant "
        + "WHERE plan IS NOT NULL AND plan IN (SELECT plan FROM plan_sending WHERE name = 'pool' AND value <> $1)";

    /// <summary>Selects the pools of a tenant's domains.</summary>
    /// <param name="tenant">The expression for the tenant's id.</param>
    public static SqlQuery<(string Domain, string Name, string Value)> DomainPools(string tenant) =>
        SqlQuery.Select<(string, string, string)>(
            $"FROM domain_setting s JOIN domain d ON d.id = s.domain WHERE s.{NamesPool} AND d.tenant = {tenant}",
            static fields =>
            {
                var domain = fields.Text("d.name AS domain");
                var name = fields.Text("s.name");
                var value = fields.Text("s.value");
                return row => (DomainName.ToAscii(domain(row)), name(row), value(row));
            });

    public static SendingRules WithTenant(
        SendingRules rules, TenantId tenant, Dictionary<string, string> values,
        ImmutableArray<(string Domain, string Name, string Value)> ofDomains) => rules with
        {
            Tenants = new(rules.Tenants) { [tenant] = values },
            Domains = ByOwner(ofDomains).ToDictionary(
                static domain => domain.Key, domain => new DomainValues(tenant, domain.Value)),
        };

    public ValueTask<SendingRules> ReadRulesAsync(CancellationToken cancellationToken) =>
        engine.ReadAsync(ReadRulesAsync, cancellationToken);

    /// <summary>Returns the host's rules with the settings of one tenant and its domains added.</summary>
    public ValueTask<SendingRules> WithTenantAsync(
        SendingRules rules, TenantId tenant, CancellationToken cancellationToken) =>
        tenant == default ? new(rules)
        : engine.ReadAsync(session => WithTenantAsync(session, rules, tenant), cancellationToken);

    public ValueTask<Dictionary<string, string>> ReadAsync(SendingOwner of, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => ReadAsync(session, of), cancellationToken);

    /// <summary>Stores the values in one transaction. A null value removes the setting.</summary>
    /// <returns>NotFound if the owner or a pool is gone, and Conflict if there are too many destinations.</returns>
    public Task<DirectoryChange> SetAsync(
        SendingOwner of, IReadOnlyDictionary<string, string?> values, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            of.Scope, of.Notice, session => SetAsync(session, of, values), cancellationToken);

    public ValueTask<ImmutableArray<SendAsGrant>> ListGrantsAsync(
        AccountId user, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            "SELECT address, is_external FROM send_as WHERE account = $1 ORDER BY address",
            static row => new SendAsGrant(row.Text(0), row.Number(1) != 0), user.Value),
        cancellationToken);

    /// <returns>NotFound if the user is gone, and Conflict if the user has too many grants.</returns>
    public Task<DirectoryChange> AddGrantAsync(
        AccountId user, SendAsGrant grant, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.OfLogin(user.Value), ChangeNotice.Of(user, Topics.Mail),
            async session =>
            {
                if (await session.NumberAsync(
                    "SELECT count(*) FROM send_as WHERE account = $1 AND address <> $2", user.Value, grant.Address)
                    .ConfigureAwait(false) >= GrantsPerUserMax)
                {
                    return DirectoryChange.Conflict;
                }

                return await session.ChangeRowAsync(
                    "INSERT INTO send_as (account, address, is_external) SELECT id, $2, $3 FROM account WHERE id = $1 "
                    + "ON CONFLICT (account, address) DO UPDATE SET is_external = excluded.is_external",
                    user.Value, grant.Address, grant.IsExternal ? 1L : 0L).ConfigureAwait(false);
            },
            cancellationToken);

    public Task<DirectoryChange> RemoveGrantAsync(
        AccountId user, string address, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.OfLogin(user.Value), ChangeNotice.Of(user, Topics.Mail),
            session => session.ChangeRowAsync(
                "DELETE FROM send_as WHERE account = $1 AND address = $2", user.Value, address),
            cancellationToken);

    private static async ValueTask<SendingRules> ReadRulesAsync(ISqlSession session)
    {
        var pools = await SourcePoolStore.ReadAllAsync(session).ConfigureAwait(false);
        ImmutableArray<long> withPool = [];
        if (!pools.IsEmpty)
        {
            withPool = await session.NumbersAsync(TenantsWithPool, SendingSetting.None).ConfigureAwait(false);
        }

        var ofDestinations = new SqlLookup<(string, string, string)>(
            "SELECT destination, name, value FROM destination_sending",
            static row => (row.Text(0), row.Text(1), row.Text(2)));
        var ofHost = new SqlLookup<(string, string)>(
            "SELECT name, value FROM tenant_sending WHERE tenant = 0", static row => (row.Text(0), row.Text(1)));
        await session.LookUpAsync(ofDestinations, ofHost).ConfigureAwait(false);
        return new SendingRules
        {
            Pools = pools.ToDictionary(static pool => pool.Name),
            Tenants = new() { [default] = ofHost.Rows.ToDictionary() },
            Destinations = ByOwner(ofDestinations.Rows),
            TenantsWithPool = [.. withPool.Where(static id => id != 0).Select(static id => new TenantId(id))],
        };
    }

    private static async ValueTask<SendingRules> WithTenantAsync(
        ISqlSession session, SendingRules rules, TenantId tenant)
    {
        ImmutableArray<(string, string, string)> ofDomains = [];
        if (rules.Pools.Count > 0)
        {
            ofDomains = await session.ListAsync(DomainPools("$1"), tenant.Value).ConfigureAwait(false);
        }

        var values = await ReadAsync(session, new(SendingLevel.Tenant, tenant.Value)).ConfigureAwait(false);
        return WithTenant(rules, tenant, values, ofDomains);
    }

    private static async ValueTask<Dictionary<string, string>> ReadAsync(ISqlSession session, SendingOwner of) =>
        (await session.ListAsync(of.Values("$1"), of.Key).ConfigureAwait(false)).ToDictionary();

    private static Dictionary<T, Dictionary<string, string>> ByOwner<T>(
        ImmutableArray<(T Owner, string Name, string Value)> rows)
        where T : notnull => rows.GroupBy(static row => row.Owner, static row => (row.Name, row.Value)).ToDictionary(
        static owner => owner.Key, static owner => owner.DistinctBy(static row => row.Name).ToDictionary());

    private static async ValueTask<DirectoryChange> SetAsync(
        ISqlSession session, SendingOwner of, IReadOnlyDictionary<string, string?> values)
    {
        var (table, column) = of.Location;
        if (of.Level is not (SendingLevel.Host or SendingLevel.Destination)
            && await session.NumberAsync($"SELECT id FROM {column} WHERE id = $1", of.Key)
                .ConfigureAwait(false) is null)
        {
            return DirectoryChange.NotFound;
        }

        foreach (var setting in (SendingSetting[])[SendingSetting.Pool, SendingSetting.ForwardPool])
        {
            if (values.GetValueOrDefault(setting.Name) is { } pool and not SendingSetting.None
                && !await SourcePoolStore.ExistsAsync(session, pool).ConfigureAwait(false))
            {
                return DirectoryChange.NotFound;
            }
        }

        if (of.Level == SendingLevel.Destination && values.Values.Any(static value => value is not null)
            && await session.NumberAsync(
                "SELECT count(DISTINCT destination) FROM destination_sending WHERE destination <> $1", of.Key)
                .ConfigureAwait(false) >= DestinationsMax)
        {
            return DirectoryChange.Conflict;
        }

        foreach (var (name, value) in values)
        {
            if (value is null)
            {
                _ = await session.RunAsync($"DELETE FROM {table} WHERE {column} = $1 AND name = $2", of.Key, name)
                    .ConfigureAwait(false);
            }
            else
            {
                _ = await session.RunAsync(
                    $"INSERT INTO {table} ({column}, name, value) VALUES ($1, $2, $3) "
                    + $"ON CONFLICT ({column}, name) DO UPDATE SET value = excluded.value",
                    of.Key, name, value).ConfigureAwait(false);
            }
        }

        return DirectoryChange.Done;
    }
}
