using MailCluster.Actors.Profiles;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;

namespace MailCluster.Actors.Mailboxes;

/// <summary>Quota settings for all tenants of a node.</summary>
public sealed record QuotaPolicy
{
    /// <summary>
    /// The limits that apply where no level sets any. The default is no quota, a warning at 90 %, and unlimited
    /// retention.
    /// </summary>
    public MailboxLimits Preset { get; init; } =
        new(MailboxLimits.None, 90, MailboxLimits.None);

    /// <summary>
    /// Whether a full mailbox is refused permanently (552 5.2.2). The default is false (452 4.2.2), because the user
    /// may free space before the sender retries.
    /// </summary>
    public bool IsPermanent { get; init; }

    /// <summary>The number of mailboxes whose limits are cached. The default of 100,000 takes about 20 MB.</summary>
    public int CacheEntries { get; init; } = 100_000;

    /// <summary>How long limits are cached. The default is 60 s, as for other directory lookups.</summary>
    public TimeSpan CacheLifetime { get; init; } = TimeSpan.FromSeconds(60);
}

/// <param name="Address">Address of the mailbox's user.</param>
/// <param name="Total">The tenant's total quota, or null if it has none.</param>
public sealed record MailboxQuota(string Address, EffectiveLimits Limits, TenantTotal? Total = null)
{
    internal MoveState Move { get; init; }

    /// <summary>The language tag of the user, or else of the last browser or the tenant, or null.</summary>
    internal string? Language { get; init; }
}

/// <summary>
/// Checks whether mailboxes have room. Limits are kept in a bounded cache. Usage is read from the store's counter each
/// time, so a removal frees space immediately.
/// </summary>
public sealed class MailboxQuotas : IDisposable
{
    private const int JustReadMax = 4096;

    private readonly IQuotaStore _store;
    private readonly QuotaMetrics _metrics;
    private readonly ProfileTable<MailboxId, AccountProfile?> _profiles;
    private readonly ProfileCache? _ownCache;
    private readonly BoundedCache<MailboxId, long> _justRead;
    private volatile QuotaPolicy _policy;

    public MailboxQuotas(IQuotaStore store, QuotaPolicy policy, TimeProvider time, QuotaMetrics metrics)
        : this(store, null, policy, time, metrics)
    {
    }

    /// <param name="profiles">If null, the limits are read from the store into a cache of their own.</param>
    internal MailboxQuotas(
        IQuotaStore store, MailProfiles? profiles, QuotaPolicy policy, TimeProvider time, QuotaMetrics metrics)
    {
        _store = store;
        _policy = policy;
        _metrics = metrics;
        _justRead = new(JustReadMax, TimeSpan.FromSeconds(1), time);
        Tenants = new TenantQuotaCache(store, time);
        if (profiles is not null)
        {
            _profiles = profiles.Accounts;
            return;
        }

        _ownCache = new((long)policy.CacheEntries * ProfileEntry.Overhead, policy.CacheLifetime, time);
        _profiles = new(_ownCache, "limits")
        {
            Read = ReadLimitsAsync, DependsOn = static (_, _) => [], SizeOf = static (_, _) => default,
        };
        store.Changed += ClearOwnCache;
    }

    /// <summary>Returns a mailbox's limits, or null if it does not exist.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<MailboxQuota?> FindAsync(MailboxId mailbox, CancellationToken cancellationToken) =>
        QuotaOf(await _profiles.GetAsync(mailbox, cancellationToken));

    /// <summary>Increases whenever limits may have changed.</summary>
    internal long Version => _profiles.Version;

    internal TenantQuotaCache Tenants { get; }

    /// <summary>Passes the usage that was read with a recipient's address to the one check that follows.</summary>
    internal void OfferUsage(MailboxId mailbox, long octets) => _justRead.Set(mailbox, octets);

    /// <summary>Caches the limits of all these mailboxes in few round trips.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal Task PrefetchAsync(IEnumerable<MailboxId> mailboxes) => ReadGroup.ReadAllAsync(
        mailboxes.Where(mailbox => Held(mailbox) is null), mailbox => FindAsync(mailbox, CancellationToken.None));

    /// <summary>Returns the effective limits. Values that no level sets come from the configuration.</summary>
    public EffectiveLimits Of(LimitLevels levels) => ByParty(levels).InForce;

    internal PartyLimits ByParty(LimitLevels levels) => PartyLimits.Of(
        _policy.Preset, levels.Tenant, levels.Domain, levels.Mailbox, levels.OwnDomain, levels.OwnMailbox)
        .WithPlans(levels.TenantPlan, levels.UserPlan);

    /// <summary>
    /// Checks the quota for a recipient. An address with several mailboxes is refused only if all are full. A full
    /// mailbox must not block mail for the others, so it gets its copy even though it is over quota.
    /// </summary>
    /// <param name="octets">The size that the client declared, or 0 if it declared none.</param>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<RecipientVerdict> CheckAsync(
        RecipientVerdict.Local local, long octets, CancellationToken cancellationToken)
    {
        var isPermanent = true;
        foreach (var mailbox in local.Mailboxes)
        {
            if (await HasRoomAsync(mailbox, octets, cancellationToken)
                || await FindAsync(mailbox, cancellationToken) is not { } quota)
            {
                return local;
            }

            isPermanent &= _policy.IsPermanent || quota.Limits.NeverFits(octets) || octets > quota.Total?.Octets;
        }

        _metrics.Refused(isPermanent);
        return new RecipientVerdict.OverQuota(isPermanent);
    }

    /// <summary>Returns whether the mailbox and its tenant both have room for this many more bytes.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<bool> HasRoomAsync(MailboxId mailbox, long octets, CancellationToken cancellationToken) =>
        await FindAsync(mailbox, cancellationToken) is not { } quota
        || (await HasRoomAsync(mailbox, quota.Limits, octets, cancellationToken)
            && (quota.Total is null || await Tenants.HasAsync(quota.Total, octets, cancellationToken)));

    /// <summary>
    /// Returns whether messages of this size may be copied to Trash, which is how clients without MOVE delete. The
    /// mailbox and its tenant may reach twice their quota that way, so that a full mailbox can delete all its mail in
    /// one step. The copies share their bodies, so they need no disk space for them.
    /// </summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal async ValueTask<bool> HasRoomInTrashAsync(
        MailboxId mailbox, long octets, CancellationToken cancellationToken) =>
        await FindAsync(mailbox, cancellationToken) is not { } quota
        || ((quota.Limits.Storage.Value is not { } limit
                || await _store.UsedOctetsAsync(mailbox, cancellationToken) + octets <= 2 * limit)
            && (quota.Total is not { } total
                || await Tenants.HasAsync(total with { Octets = 2 * total.Octets }, octets, cancellationToken)));

    /// <summary>
    /// Returns the mailbox's usage and its quota, which is null if unlimited. If the tenant has less free space than
    /// the mailbox, it returns the tenant's figures.
    /// </summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<(long Octets, long? Limit)> ShowAsync(
        MailboxId mailbox, CancellationToken cancellationToken)
    {
        var quota = await FindAsync(mailbox, cancellationToken);
        return TenantStorage.Tighter(
            (await _store.UsedOctetsAsync(mailbox, cancellationToken), quota?.Limits.Storage.Value),
            await ShowTenantAsync(quota, cancellationToken));
    }

    /// <summary>Returns the usage and the limit of the mailbox's tenant. Without a limit, nothing is read.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal async ValueTask<(long Octets, long? Limit)> ShowTenantAsync(
        MailboxQuota? quota, CancellationToken cancellationToken) => quota?.Total is { } total
        ? (await _store.UsedByTenantAsync(total.Tenant, cancellationToken), total.Octets) : (0, null);

    private async ValueTask<bool> HasRoomAsync(
        MailboxId mailbox, EffectiveLimits limits, long octets, CancellationToken cancellationToken) =>
        limits.Storage.Value is null
        || (TakeUsage(mailbox) is { } used && limits.HasRoom(used, octets))
        || limits.HasRoom(await _store.UsedOctetsAsync(mailbox, cancellationToken), octets);

    private long? TakeUsage(MailboxId mailbox)
    {
        if (!_justRead.TryGet(mailbox, out var octets))
        {
            return null;
        }

        _justRead.Remove(mailbox);
        return octets;
    }

    public void Dispose() => _store.Changed -= ClearOwnCache;

    internal void Reload(QuotaPolicy policy) => _policy = policy;

    /// <summary>Returns the cached limits, or null if they are not in the cache.</summary>
    internal MailboxQuota? Held(MailboxId mailbox) => _profiles.TryGet(mailbox, out var held) ? QuotaOf(held) : null;

    private MailboxQuota? QuotaOf(AccountProfile? profile)
    {
        if (profile is null)
        {
            return null;
        }

        var levels = profile.Terms.Levels;
        return new(profile.Address, Of(levels), levels.Total) { Move = levels.Move, Language = levels.Language };
    }

    private async ValueTask<AccountProfile?> ReadLimitsAsync(MailboxId mailbox, CancellationToken cancellationToken)
    {
        var levels = await _store.FindAsync(new LimitTarget.Mailbox(mailbox), cancellationToken);
        return levels is null ? null : new(levels.Name, new(default, levels));
    }

    private void ClearOwnCache() => _ownCache?.Clear();
}
