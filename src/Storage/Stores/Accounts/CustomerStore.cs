using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Domains;
using MailCluster.Storage.Stores.Migration;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Accounts;

/// <param name="Invitation">The administrator's invitation, or null if a password was chosen.</param>
internal sealed record CustomerRows(
    string Tenant, TenantTerms Terms, string? Domain, AdministratorRow? Administrator,
    (byte[] Hash, DateTimeOffset Expires)? Invitation)
{
    /// <summary>If set, the domain is only claimed. The store fills in the tenant's id.</summary>
    public DomainClaim? Claim { get; init; }
}

/// <summary>Adds a tenant with its first domain and administrator in one commit.</summary>
internal sealed class CustomerStore(ISqlEngine engine, TimeProvider time)
{
    public const string MissingPlan = "plan";

    /// <returns>Null on success. Otherwise the object that exists already, or the plan that does not.</returns>
    public Task<(string Kind, string Name)?> AddAsync(CustomerRows customer, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            ScopeOf(customer).Adding(),
            async session =>
            {
                var taken = await FindTakenAsync(session, customer).ConfigureAwait(false);
                if (taken is null)
                {
                    await InsertAsync(session, customer).ConfigureAwait(false);
                }

                return taken;
            },
            static _ => default, cancellationToken);

    private static DirectoryScope ScopeOf(CustomerRows customer) => DirectoryScope.OfTenant(customer.Tenant) with
    {
        DomainNames = customer.Domain is { } domain ? [domain] : [],
        AdministratorNames = customer.Administrator is { } administrator ? [administrator.Name] : [],
    };

    private static async ValueTask<(string Kind, string Name)?> FindTakenAsync(
        ISqlSession session, CustomerRows customer)
    {
        if (!await PlanStore.HoldAsync(session, customer.Terms.Plan).ConfigureAwait(false))
        {
            return (MissingPlan, customer.Terms.Plan!);
        }

        if (await ExistsAsync("tenant", Folded.Tenant(customer.Tenant)).ConfigureAwait(false))
        {
            return ("tenant", customer.Tenant);
        }

        if (customer.Domain is { } domain
            && await ExistsAsync("domain", Folded.Domain(domain), ImportPlan.OtherForm(domain)).ConfigureAwait(false))
        {
            return ("domain", domain);
        }

        return customer.Administrator is { Name: var name }
            && await ExistsAsync("administrator", Folded.Tenant(name)).ConfigureAwait(false)
            ? ("administrator", name) : null;

        async ValueTask<bool> ExistsAsync(string table, params string[] names) =>
            await session.NumberAsync($"SELECT id FROM {table} WHERE folded = ANY ($1)", [names]).ConfigureAwait(false)
                is not null;
    }

    private async ValueTask InsertAsync(ISqlSession session, CustomerRows customer)
    {
        var tenant = new TenantId(await session.InsertTenantAsync(customer.Tenant).ConfigureAwait(false));
        await PlanStore.AnnouncePoolAsync(session, customer.Terms.Plan).ConfigureAwait(false);
        await TenantStore.SetAsync(session, customer.Tenant, customer.Terms).ConfigureAwait(false);
        if (customer.Claim is { } claim)
        {
            await DomainClaimStore.OrderAsync(session, claim with { Tenant = tenant }).ConfigureAwait(false);
        }
        else if (customer.Domain is { } domain)
        {
            _ = await session.InsertDomainAsync(customer.Tenant, domain, Party.Host, time.GetUtcNow())
                .ConfigureAwait(false);
        }

        if (customer.Administrator is null)
        {
            return;
        }

        var administrator = customer.Administrator with { Tenant = tenant };
        _ = await AdministratorStore.InsertAsync(session, administrator).ConfigureAwait(false);
        if (customer.Invitation is var (hash, expires))
        {
            _ = await InvitationStore.InsertAsync(session, [(new Invitee(null, administrator), hash)], expires)
                .ConfigureAwait(false);
        }
    }
}
