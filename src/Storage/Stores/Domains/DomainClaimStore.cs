using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Domains;

/// <param name="Proof">The random value that the tenant must publish in DNS.</param>
internal sealed record DomainClaim(
    TenantId Tenant, string TenantName, string Name, string Proof, DateTimeOffset Created)
{
    public string AsciiName => DomainName.ToAscii(Folded.Domain(Name));

    /// <summary>The proof has just been found in DNS. Activating the claim then records that.</summary>
    public bool IsProved { get; init; }

    public static string ProofName(string asciiName) => $"_mailcluster-challenge.{asciiName}";

    public static string ProofText(string proof) => $"mailcluster-verification={proof}";
}

/// <summary>Stores the domains that tenants have asked for. A claim is not part of the directory.</summary>
internal sealed class DomainClaimStore(ISqlEngine engine, TimeProvider time)
{
    public const int PerTenantMax = 1000;

    /// <summary>The number of domains that a tenant can activate, however low its user limit is.</summary>
    public const int ActiveAllowance = 5;

    /// <summary>Returns a row if the tenant has only a user limit, and has all domains that come with it.</summary>
    private const string IsFull =
        "SELECT t.id FROM tenant t, (SELECT count(*) AS claimed FROM domain WHERE tenant = $1 AND was_claimed = 1) d "
        + $"WHERE t.id = $1 AND coalesce(t.domains_max, {PlanSql.DomainsMax}) IS NULL "
        + $"AND d.claimed >= {PlanSql.UsersMax} AND d.claimed >= $2";

    private const string Rows =
        "SELECT c.tenant, t.name, c.name, c.proof, c.created FROM domain_claim c JOIN tenant t ON t.id = c.tenant WHERE ";

    private const string FindByName = """
        SELECT c.tenant FROM domain_claim c
        WHERE c.ascii_name = $1 AND NOT EXISTS (SELECT 1 FROM termination e WHERE e.tenant = c.tenant) LIMIT 1
        """;

    /// <summary>Deletes the tenant's claim to a domain that is being added.</summary>
    public static ValueTask<DirectoryChange> DeleteAsync(ISqlSession session, TenantId tenant, string domain) =>
        session.ChangeRowAsync(
            "DELETE FROM domain_claim WHERE tenant = $1 AND ascii_name = $2", tenant.Value, Key(domain));

    /// <summary>Inserts a claim of a new tenant, whose proof is looked up from now on.</summary>
    public static async ValueTask OrderAsync(ISqlSession session, DomainClaim claim)
    {
        _ = await InsertAsync(session, claim).ConfigureAwait(false);
        _ = await ScheduleAsync(session, claim, claim.Created).ConfigureAwait(false);
    }

    /// <summary>Returns up to two claims to this name.</summary>
    /// <param name="tenant">Null searches all tenants.</param>
    public ValueTask<ImmutableArray<DomainClaim>> FindAsync(
        TenantId? tenant, string domain, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            Rows + $"{Of(tenant)} AND c.ascii_name = $2 LIMIT 2", Read, tenant?.Value ?? 0, Key(domain)),
        cancellationToken);

    /// <summary>Returns whether any tenant that is not terminated has asked for the domain.</summary>
    public async ValueTask<bool> IsClaimedAsync(string domain, CancellationToken cancellationToken) =>
        await engine.ReadAsync(session => session.NumberAsync(FindByName, Key(domain)), cancellationToken)
            .ConfigureAwait(false) is not null;

    /// <param name="tenant">Null lists the claims of all tenants.</param>
    public ValueTask<ImmutableArray<DomainClaim>> ListAsync(
        TenantId? tenant, (long Tenant, string Name) after, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(
                Rows + $"{Of(tenant)} AND (c.tenant, c.ascii_name) > ($2, $3) ORDER BY c.tenant, c.ascii_name LIMIT $4",
                Read, tenant?.Value ?? 0, after.Tenant, after.Name, limit),
            cancellationToken);

    /// <summary>Lists the claims from the newest tenant to the oldest, without those of terminated tenants.</summary>
    /// <param name="before">The last row of the previous page, or null.</param>
    public ValueTask<ImmutableArray<DomainClaim>> ListNewestAsync(
        TenantId? tenant, (long Tenant, string Name)? before, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(
                $"""
                {Rows}{Of(tenant)} AND (c.tenant, c.ascii_name) < ($2, $3)
                AND NOT EXISTS (SELECT 1 FROM termination e WHERE e.tenant = c.tenant)
                ORDER BY c.tenant DESC, c.ascii_name DESC LIMIT $4
                """,
                Read, tenant?.Value ?? 0, before?.Tenant ?? long.MaxValue, before?.Name ?? "", limit),
            cancellationToken);

    /// <returns>Conflict if the tenant has too many claims.</returns>
    public Task<DirectoryChange> AddAsync(DomainClaim claim, CancellationToken cancellationToken) => engine.ChangeAsync(
        DirectoryScope.Of(claim.Tenant), default(ChangeNotice),
        async session =>
        {
            var count = await session.NumberAsync(
                "SELECT count(*) FROM domain_claim WHERE tenant = $1", claim.Tenant.Value).ConfigureAwait(false);
            if (count >= PerTenantMax)
            {
                return DirectoryChange.Conflict;
            }

            var added = await InsertAsync(session, claim).ConfigureAwait(false);
            return added == 0 ? DirectoryChange.AlreadyExists : DirectoryChange.Done;
        },
        cancellationToken);

    /// <summary>Lists the ordered domains whose proof is due to be looked up. Terminated tenants wait.</summary>
    public ValueTask<ImmutableArray<DomainClaim>> ListDueAsync(int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(
                Rows + "c.next_check <= $1 AND NOT EXISTS (SELECT 1 FROM termination e WHERE e.tenant = c.tenant) "
                + "ORDER BY c.next_check LIMIT $2", Read, time.GetUtcNow().ToUnixTimeMilliseconds(), limit),
            cancellationToken);

    /// <summary>Sets when the proof is looked up next.</summary>
    public Task ScheduleAsync(DomainClaim claim, DateTimeOffset next, CancellationToken cancellationToken) =>
        engine.WriteAsync(session => ScheduleAsync(session, claim, next), cancellationToken);

    /// <summary>Returns false if the tenant has reached its domain limit.</summary>
    public async ValueTask<bool> HasRoomAsync(TenantId tenant, CancellationToken cancellationToken) =>
        await engine.ReadAsync(
            session => session.NumberAsync(PlanSql.DomainsLeft + "t.id = $1", tenant.Value), cancellationToken)
            .ConfigureAwait(false) is null or > 0;

    public Task<DirectoryChange> RemoveAsync(DomainClaim claim, CancellationToken cancellationToken) =>
        engine.WriteAsync(session => DeleteAsync(session, claim.Tenant, claim.Name), cancellationToken);

    /// <summary>
    /// Replaces the claim with the domain. Returns AlreadyExists if either form of the name is hosted.
    /// </summary>
    /// <param name="byHost">
    /// If false, the result is Conflict for a tenant that has claimed as many domains as it may have users. Each domain
    /// brings a postmaster mailbox, which the user limit does not count.
    /// </param>
    public Task<DirectoryChange> ActivateAsync(DomainClaim claim, bool byHost, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(claim.Tenant).Adding() with { DomainNames = [claim.Name] },
            ChangeNotice.OfDomain(claim.Name, claim.IsProved ? Topics.Directory | Topics.Jobs : Topics.Directory),
            async session =>
            {
                var hosted = await session.FindDomainAsync(claim.Name).ConfigureAwait(false)
                    ?? await session.FindDomainAsync(DomainName.ToUnicode(claim.Name)).ConfigureAwait(false)
                    ?? await session.FindDomainAsync(claim.AsciiName).ConfigureAwait(false);
                if (hosted is not null)
                {
                    return DirectoryChange.AlreadyExists;
                }

                if (await session.NumberAsync(PlanSql.DomainsLeft + "t.id = $1", claim.Tenant.Value)
                    .ConfigureAwait(false) <= 0)
                {
                    return DirectoryChange.Conflict;
                }

                if (!byHost && await session.NumberAsync(IsFull, claim.Tenant.Value, (long)ActiveAllowance)
                    .ConfigureAwait(false) is not null)
                {
                    return DirectoryChange.Conflict;
                }

                if (await session.FindTenantAsync(claim.Tenant).ConfigureAwait(false) is not { } tenant
                    || await DeleteAsync(session, claim.Tenant, claim.Name).ConfigureAwait(false)
                        != DirectoryChange.Done)
                {
                    return DirectoryChange.NotFound;
                }

                var by = byHost ? Party.Host : Party.Tenant;
                var added = await session.InsertDomainAsync(tenant.Name, claim.Name, by, time.GetUtcNow())
                    .ConfigureAwait(false);
                _ = await session.RunAsync("UPDATE domain SET was_claimed = 1 WHERE id = $1", added.Id.Value)
                    .ConfigureAwait(false);
                if (claim.IsProved)
                {
                    _ = await DnsPublishingStore.ProveAsync(session, claim).ConfigureAwait(false);
                }

                return DirectoryChange.Done;
            },
            cancellationToken);

    private static ValueTask<int> InsertAsync(ISqlSession session, DomainClaim claim) => session.RunAsync(
        "INSERT INTO domain_claim (tenant, ascii_name, name, proof, created) VALUES ($1, $2, $3, $4, $5) "
        + "ON CONFLICT DO NOTHING",
        claim.Tenant.Value, claim.AsciiName, claim.Name, claim.Proof, claim.Created.ToUnixTimeMilliseconds());

    private static ValueTask<int> ScheduleAsync(ISqlSession session, DomainClaim claim, DateTimeOffset next) =>
        session.RunAsync(
            "UPDATE domain_claim SET next_check = $3 WHERE tenant = $1 AND ascii_name = $2", claim.Tenant.Value,
            claim.AsciiName, next.ToUnixTimeMilliseconds());

    private static string Key(string domain) => DomainName.ToAscii(Folded.Domain(domain));

    private static string Of(TenantId? tenant) => tenant is null ? "c.tenant >= $1" : "c.tenant = $1";

    private static DomainClaim Read(ISqlRow row) =>
        new(new TenantId(row.Number(0)), row.Text(1), row.Text(2), row.Text(3), row.Time(4));
}
