using System.Collections.Immutable;
using System.Diagnostics;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Mailboxes;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Accounts;

/// <param name="awaitIndexWrites">
/// A statement that waits for running writes to the index of tenant $1. Null if the engine has a single writer.
/// </param>
internal sealed class TenantStore(ISqlEngine engine, string? awaitIndexWrites = null) : ITenantStore
{
    private static readonly SqlQuery<TenantState> Tenants = SqlQuery.Select("FROM tenant t", DeclareState);
    private static readonly SqlQuery<TenantState> ByName = Tenants.Append("WHERE t.folded = $1");
    private static readonly SqlQuery<TenantState> Page = Tenants.Append("WHERE folded > $1 ORDER BY folded LIMIT $2");

    public async ValueTask<TenantState?> FindAsync(string name, CancellationToken cancellationToken) =>
        await engine.ReadAsync(session => FindAsync(session, name), cancellationToken).ConfigureAwait(false);

    /// <summary>The query works on every released schema.</summary>
    public static async ValueTask<bool> ExistsAsync(ISqlSession session, string name) =>
        await session.NumberAsync("SELECT id FROM tenant WHERE folded = $1", Folded.Tenant(name))
            .ConfigureAwait(false) is not null;

    public async ValueTask<DmarcAction> DmarcActionOfAsync(TenantId tenant, CancellationToken cancellationToken) =>
        await engine.ReadAsync(
            session => session.ListAsync(TenantSql.Dmarc, static row => (DmarcAction)row.Number(0), tenant.Value),
            cancellationToken).ConfigureAwait(false) is [var action]
            ? action
            : DmarcAction.Junk;

    public async ValueTask<bool> HasSearchIndexAsync(MailboxId mailbox, CancellationToken cancellationToken) =>
        await engine.ReadAsync(
            session => session.ListAsync(TenantSql.SearchIndex, static row => row.Number(0) != 0, mailbox.Value),
            cancellationToken).ConfigureAwait(false) is not [false];

    public async Task ForgetWordsAsync(TenantId tenant, CancellationToken cancellationToken)
    {
        if (awaitIndexWrites is not null)
        {
            _ = await engine.WriteAsync(session => session.RunAsync(awaitIndexWrites, tenant.Value), cancellationToken)
                .ConfigureAwait(false);
        }

        await new TextIndexPurge(engine).RunAsync(tenant, cancellationToken).ConfigureAwait(false);
    }

    public ValueTask<ImmutableArray<TenantState>> ListAsync(
        string? after, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(Page, Folded.Tenant(after ?? ""), (long)limit),
            cancellationToken);

    public Task<DirectoryChange> AddAsync(string name, TenantTerms terms, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.OfTenant(name).Adding(), default(ChangeNotice),
            async session =>
            {
                if (await FindAsync(session, name).ConfigureAwait(false) is not null)
                {
                    return DirectoryChange.AlreadyExists;
                }

                if (!await PlanStore.HoldAsync(session, terms.Plan).ConfigureAwait(false))
                {
                    return DirectoryChange.Conflict;
                }

                await PlanStore.AnnouncePoolAsync(session, terms.Plan).ConfigureAwait(false);
                _ = await session.InsertTenantAsync(name).ConfigureAwait(false);
                await SetAsync(session, name, terms).ConfigureAwait(false);
                return DirectoryChange.Done;
            },
            cancellationToken);

    public Task<DirectoryChange> ChangeAsync(
        string name, Func<TenantTerms, TenantTerms> change, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.OfTenant(name), default(ChangeNotice),
            async session =>
            {
                if (await FindAsync(session, name).ConfigureAwait(false) is not { } found)
                {
                    return DirectoryChange.NotFound;
                }

                var terms = change(found.Terms);
                if (found.Lock == HostLock.Terminated
                    || !await PlanStore.HoldAsync(session, terms.Plan).ConfigureAwait(false))
                {
                    return DirectoryChange.Conflict;
                }

                // A repeated request must not cause a second event.
                if (terms != found.Terms)
                {
                    await SetAsync(session, name, terms).ConfigureAwait(false);
                    DirectorySession.Announce(session, ChangeNotice.Of(found.Id, Topics.Directory | Topics.Limits));
                }

                return DirectoryChange.Done;
            },
            cancellationToken);

    public Task<DirectoryChange> RemoveAsync(string name, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.OfTenant(name), default(ChangeNotice),
            async session =>
            {
                if (await FindAsync(session, name).ConfigureAwait(false) is not { } found)
                {
                    return DirectoryChange.NotFound;
                }

                // An unfinished move of a domain leaves accounts with a tenant that does not have the domain yet.
                if (found.Domains > 0 || await session.NumberAsync(
                    "SELECT id FROM account WHERE tenant = $1 LIMIT 1", found.Id.Value)
                        .ConfigureAwait(false) is not null)
                {
                    return DirectoryChange.Conflict;
                }

                await DeleteAsync(session, found.Id).ConfigureAwait(false);
                return DirectoryChange.Done;
            },
            cancellationToken);

    public ValueTask<ImmutableArray<string>> ListDomainsAsync(
        TenantId tenant, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(TenantSql.ListDomains, row => row.Text(0), tenant.Value, (long)limit),
            cancellationToken);

    public ValueTask<ImmutableArray<UsageRow>> ListUsageAsync(
        UsageScope scope, string? after, int month, int limit, CancellationToken cancellationToken)
    {
        after ??= "";
        return scope switch
        {
            UsageScope.Tenants => ListAsync(TenantSql.UsageOfTenants, Folded.Tenant(after)),
            UsageScope.DomainsOf tenant =>
                ListAsync(TenantSql.UsageOfDomains, Folded.Domain(after), Folded.Tenant(tenant.Tenant)),
            UsageScope.UsersOf domain =>
                ListAsync(TenantSql.UsageOfUsers, Folded.LocalPart(after), Folded.Domain(domain.Domain)),
            _ => throw new UnreachableException(),
        };

        ValueTask<ImmutableArray<UsageRow>> ListAsync(string sql, params string[] names) => engine.ReadAsync(
            session => session.ListAsync(sql, Usage, [(long)month, (long)limit, .. names]), cancellationToken);
    }

    /// <summary>Deletes a tenant that has no domains and no accounts.</summary>
    internal static async ValueTask DeleteAsync(ISqlSession session, TenantId tenant)
    {
        _ = await session.RunAsync(TenantSql.RemoveSecondFactors, tenant.Value).ConfigureAwait(false);
        _ = await session.RunAsync(TenantSql.RemoveRecovery, tenant.Value).ConfigureAwait(false);
        foreach (var table in OwnedTables.OfTenant)
        {
            _ = await session.RunAsync($"DELETE FROM {table} WHERE tenant = $1", tenant.Value)
                .ConfigureAwait(false);
        }

        _ = await session.RunAsync(TenantSql.Remove, tenant.Value).ConfigureAwait(false);
        DirectorySession.Announce(session, ChangeNotice.Of(tenant, Topics.Directory | Topics.Limits));
        DirectorySession.Announce(session, ChangeNotice.OfScripts(SieveOwner.Of(tenant)));
    }

    private static async ValueTask<TenantState?> FindAsync(ISqlSession session, string name) =>
        await session.ListAsync(ByName, Folded.Tenant(name)).ConfigureAwait(false) is [var found]
            ? found
            : null;

    internal static async ValueTask SetAsync(ISqlSession session, string name, TenantTerms terms) =>
        _ = await session.RunAsync(
            TenantSql.Set, terms.IsSuspended ? 1L : 0L, terms.TotalOctets, terms.UsersMax,
            (long)terms.Dmarc, terms.HasSearchIndex ? 1L : 0L, Folded.Tenant(name), terms.Plan ?? "",
            terms.DomainsMax).ConfigureAwait(false);

    private static Func<ISqlRow, TenantTerms> DeclareTerms(SqlFields fields)
    {
        var isSuspended = fields.Flag("CAST(t.is_suspended AS bigint)");
        var totalOctets = fields.NumberOrNull("t.total_octets");
        var usersMax = fields.NumberOrNull("t.users_max");
        var dmarc = fields.Number("CAST(t.dmarc AS bigint)");
        var hasSearchIndex = fields.Flag("CAST(t.search_index AS bigint)");
        var plan = fields.TextOrNull("t.plan");
        var domainsMax = fields.NumberOrNull("t.domains_max");
        return row => new(
            isSuspended(row), totalOctets(row), (int?)usersMax(row), (DmarcAction)dmarc(row), hasSearchIndex(row))
        {
            Plan = plan(row),
            DomainsMax = (int?)domainsMax(row),
        };
    }

    private static Func<ISqlRow, TenantState> DeclareState(SqlFields fields)
    {
        var id = fields.Number("t.id");
        var name = fields.Text("t.name");
        var terms = DeclareTerms(fields);
        var domains = fields.Number("(SELECT count(*) FROM domain d WHERE d.tenant = t.id)");
        var requiresSecondFactor = fields.Flag("t.requires_second_factor");
        var permanentId = fields.Number("coalesce(t.permanent_id, t.id)");
        var hostLock = fields.Number(HostLockSql.OfTenant);
        var totalOctets = fields.NumberOrNull(PlanSql.TotalOctets);
        var usersMax = fields.NumberOrNull(PlanSql.UsersMax);
        var domainsMax = fields.NumberOrNull(PlanSql.DomainsMax);
        return row => new(new TenantId(id(row)), name(row), terms(row), domains(row))
        {
            Lock = (HostLock)hostLock(row),
            Limits = new(totalOctets(row), (int?)usersMax(row), (int?)domainsMax(row)),
            RequiresSecondFactor = requiresSecondFactor(row),
            PermanentId = permanentId(row),
        };
    }

    private static UsageRow Usage(ISqlRow row) => new(
        row.Text(0), row.Number(1), row.Number(2), row.Number(3),
        new MailTraffic(row.Number(4), row.Number(5), row.Number(6), row.Number(7)));
}
