using System.Diagnostics;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Storage.Notices;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Storage.Stores.Terms;

/// <param name="usage">Caches the sizes of mailboxes. Null if other nodes also write to the database.</param>
internal sealed class QuotaStore(ISqlEngine engine, UsageCache? usage = null) : IQuotaStore
{
    public const string UsedOctets =
        "SELECT (SELECT CAST(sum(octets) AS bigint) FROM folder WHERE mailbox = $1) + collection_octets "
        + "FROM mailbox WHERE id = $1";

    public const string SetLimits = "storage_octets = $2, warning_percent = $3, retention_days = $4";

    private static readonly SqlQuery<LimitLevels> FindTenant =
        SqlQuery.Select("FROM tenant t WHERE t.folded = $1", LimitFields.OfTenant);

    private static readonly SqlQuery<LimitLevels> FindDomain =
        SqlQuery.Select("FROM domain d JOIN tenant t ON t.id = d.tenant WHERE d.folded = $1", LimitFields.OfDomain);

    private static readonly SqlQuery<LimitLevels> Accounts = SqlQuery.Select(
        "FROM account a JOIN domain d ON d.id = a.domain JOIN tenant t ON t.id = a.tenant", LimitFields.OfAccount);

    private static readonly SqlQuery<LimitLevels> FindMailbox = Accounts.Append("WHERE a.id = $1");

    private readonly ReleasedEvents _events = new(engine);

    public event Action Changed
    {
        add => _events.LimitsChanged += value;
        remove => _events.LimitsChanged -= value;
    }

    public ValueTask<LimitLevels?> FindAsync(LimitTarget target, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => FindAsync(session, target), cancellationToken);

    public Task<DirectoryChange> ChangeAsync(
        LimitTarget target, Func<MailboxLimits, MailboxLimits> change, CancellationToken cancellationToken) =>
        ChangeAsync(
            engine, target,
            async session =>
            {
                if (await FindAsync(session, target).ConfigureAwait(false) is not { } found)
                {
                    return DirectoryChange.NotFound;
                }

                var (table, where, key) = RowOf(target, found);
                var limits = change(target switch
                {
                    LimitTarget.Tenant => found.Tenant,
                    LimitTarget.Domain => found.Domain,
                    _ => found.Mailbox,
                });
                return await session.ChangeRowAsync(
                    $"UPDATE {table} SET {SetLimits} WHERE {where}", key, limits.StorageOctets, limits.WarningPercent,
                    limits.RetentionDays).ConfigureAwait(false);
            },
            cancellationToken);

    public ValueTask<long> UsedOctetsAsync(MailboxId mailbox, CancellationToken cancellationToken)
    {
        var version = 0L;
        return usage is not null && usage.TryGet(mailbox.Value, out var octets, out version)
            ? ValueTask.FromResult(octets)
            : ReadUsedOctetsAsync(mailbox.Value, version, cancellationToken);
    }

    public async ValueTask<long> UsedByTenantAsync(TenantId tenant, CancellationToken cancellationToken) =>
        await engine.ReadAsync(session => session.NumberAsync(TenantSql.UsedOctets, tenant.Value), cancellationToken)
            .ConfigureAwait(false) ?? 0;

    public ValueTask<RetentionPage> ListRetentionAsync(
        MailboxId after, int? presetDays, DateTimeOffset now, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => RetentionReads.ListAsync(session, after, presetDays, now, limit), cancellationToken);

    // A configured default applies to nearly every mailbox, so a full scan is no slower.
    public ValueTask<int?> ShortestRetentionAsync(CancellationToken cancellationToken) =>
        engine.ReadAsync(RetentionReads.ShortestAsync, cancellationToken);

    public ValueTask<ExpiredMessages> ListExpiredAsync(
        MailboxId mailbox, DateTimeOffset before, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => RetentionReads.ListExpiredAsync(session, mailbox, before, limit), cancellationToken);

    /// <summary>Returns the target's table, and the condition that selects its row by the key $1.</summary>
    public static (string Table, string Where, object Key) RowOf(LimitTarget target, LimitLevels found) => target switch
    {
        LimitTarget.Tenant tenant => ("tenant", "folded = $1", Folded.Tenant(tenant.Name)),
        LimitTarget.Domain domain => ("domain", "folded = $1", Folded.Domain(domain.Name)),
        _ => ("account", "id = $1", found.Id!.Value.Value),
    };

    /// <summary>Runs a change of the target's limits, and notifies all nodes if it succeeds.</summary>
    public static Task<DirectoryChange> ChangeAsync(
        ISqlEngine engine, LimitTarget target, Func<ISqlSession, ValueTask<DirectoryChange>> change,
        CancellationToken cancellationToken) => engine.ChangeAsync(
        ScopeOf(target), default(ChangeNotice),
        async session =>
        {
            var result = await change(session).ConfigureAwait(false);
            if (result == DirectoryChange.Done)
            {
                DirectorySession.Announce(session, await NoticeAsync(session, target).ConfigureAwait(false));
            }

            return result;
        },
        cancellationToken);

    private static async ValueTask<ChangeNotice> NoticeAsync(ISqlSession session, LimitTarget target)
    {
        if (target is LimitTarget.Tenant tenant)
        {
            var ids = await session.NumbersAsync("SELECT id FROM tenant WHERE folded = $1", Folded.Tenant(tenant.Name))
                .ConfigureAwait(false);
            return ChangeNotice.OfEach(ids, static id => ChangeNotice.Of(new TenantId(id), Topics.Limits));
        }

        return target switch
        {
            LimitTarget.Domain domain => ChangeNotice.OfDomain(domain.Name, Topics.Limits),
            LimitTarget.Account user => ChangeNotice.OfAddress($"{user.LocalPart}@{user.DomainName}", Topics.Limits),
            _ => ChangeNotice.Of(new AccountId(((LimitTarget.Mailbox)target).Id.Value), Topics.Limits),
        };
    }

    private static DirectoryScope ScopeOf(LimitTarget target) => target switch
    {
        LimitTarget.Tenant tenant => DirectoryScope.OfTenant(tenant.Name),
        LimitTarget.Domain domain => DirectoryScope.OfDomain(domain.Name),
        LimitTarget.Account account => DirectoryScope.OfDomain(account.DomainName),
        _ => DirectoryScope.OfLogin(((LimitTarget.Mailbox)target).Id.Value),
    };

    public static ValueTask<LimitLevels?> FindAsync(ISqlSession session, LimitTarget target) => target switch
    {
        LimitTarget.Tenant tenant => session.FindAsync(FindTenant, Folded.Tenant(tenant.Name)),
        LimitTarget.Domain domain => session.FindAsync(FindDomain, Folded.Domain(domain.Name)),
        LimitTarget.Account account => session.FindAsync(
            Accounts.Append("WHERE d.folded = $1 AND a.folded = $2"), Folded.Domain(account.DomainName),
            Folded.LocalPart(account.LocalPart)),
        LimitTarget.Mailbox mailbox => session.FindAsync(FindMailbox, mailbox.Id.Value),
        _ => throw new UnreachableException(),
    };

    private async ValueTask<long> ReadUsedOctetsAsync(long mailbox, long version, CancellationToken cancellationToken)
    {
        var octets = await engine.ReadAsync(session => session.NumberAsync(UsedOctets, mailbox), cancellationToken)
            .ConfigureAwait(false) ?? 0;
        usage?.Put(mailbox, octets, version);
        return octets;
    }
}
