using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;

namespace MailCluster.Actors.Mailboxes;

/// <summary>Quota settings for all tenants of a node.</summary>
public sealed record QuotaPolicy
{
    /// <summary>
    /// For mailboxes of which no level says otherwise. Default: no quota, a warning at 90 %, everything is kept.
    /// </summary>
    public MailboxLimits Preset { get; init; } =
        new(MailboxLimits.None, 90, MailboxLimits.None);

    /// <summary>
    /// Whether a full mailbox is 552 5.2.2 at once. Default false: 452 4.2.2, since room may be made while the client
    /// waits.
    /// </summary>
    public bool IsPermanent { get; init; }

    /// <summary>Mailboxes whose limits are held. Default 100,000, about 20 MB.</summary>
    public int CacheEntries { get; init; } = 100_000;

    /// <summary>Default 60 s, as other answers of the directory.</summary>
    public TimeSpan CacheLifetime { get; init; } = TimeSpan.FromSeconds(60);
}

/// <param name="Address">Address of the mailbox's user.</param>
/// <param name="Total">What its tenant may hold in all; null: no limit.</param>
public sealed record MailboxQuota(string Address, EffectiveLimits Limits, TenantTotal? Total = null);

/// <summary>
/// The limits of mailboxes, behind a bounded cache, and whether there is room in one. What a mailbox holds is asked of
/// the store each time, a counter, so that a removal makes room at once.
/// </summary>
public sealed class MailboxQuotas : IDisposable
{
    private readonly IQuotaStore _store;
    private readonly QuotaPolicy _policy;
    private readonly QuotaMetrics _metrics;
    private readonly BoundedCache<MailboxId, MailboxQuota?> _quotas;
    private readonly TenantRoom _tenants;

    public MailboxQuotas(IQuotaStore store, QuotaPolicy policy, TimeProvider time, QuotaMetrics metrics)
    {
        _store = store;
        _policy = policy;
        _metrics = metrics;
        _quotas = new(policy.CacheEntries, policy.CacheLifetime, time);
        _tenants = new TenantRoom(store, time);
        store.Changed += _quotas.Clear;
    }

    /// <summary>Null when there is no such mailbox.</summary>
    /// <exception cref="StoreUnavailableException">The store cannot be asked.</exception>
    public async ValueTask<MailboxQuota?> FindAsync(MailboxId mailbox, CancellationToken cancellationToken)
    {
        if (_quotas.TryGet(mailbox, out var held))
        {
            return held;
        }

        var version = _quotas.Version;
        var levels = await _store.FindAsync(new LimitTarget.Mailbox(mailbox), cancellationToken);
        var quota = levels is null ? null : new MailboxQuota(levels.Name, Of(levels), levels.Total);
        _quotas.Set(mailbox, quota, version);
        return quota;
    }

    /// <summary>The effective limits: those of the levels, completed from the configuration.</summary>
    public EffectiveLimits Of(LimitLevels levels) =>
        EffectiveLimits.Of(_policy.Preset, levels.Tenant, levels.Domain, levels.Mailbox);

    /// <summary>
    /// An address of several mailboxes is refused only when all are full: one that is full keeps no mail from the
    /// others, and gets its copy beyond the quota rather than losing it.
    /// </summary>
    /// <param name="octets">Size that the client declared; 0: none.</param>
    /// <exception cref="StoreUnavailableException">The store cannot be asked.</exception>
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

    /// <summary>Whether the mailbox and its tenant have room for octets that the user adds.</summary>
    /// <exception cref="StoreUnavailableException">The store cannot be asked.</exception>
    public async ValueTask<bool> HasRoomAsync(MailboxId mailbox, long octets, CancellationToken cancellationToken) =>
        await FindAsync(mailbox, cancellationToken) is not { } quota
        || (await HasRoomAsync(mailbox, quota.Limits, octets, cancellationToken)
            && (quota.Total is null || await _tenants.HasAsync(quota.Total, octets, cancellationToken)));

    /// <summary>What it holds and may hold; null: as much as there is.</summary>
    /// <exception cref="StoreUnavailableException">The store cannot be asked.</exception>
    public async ValueTask<(long Octets, long? Limit)> ShowAsync(
        MailboxId mailbox, CancellationToken cancellationToken) =>
        (await _store.UsedOctetsAsync(mailbox, cancellationToken),
            (await FindAsync(mailbox, cancellationToken))?.Limits.Storage.Value);

    private async ValueTask<bool> HasRoomAsync(
        MailboxId mailbox, EffectiveLimits limits, long octets, CancellationToken cancellationToken) =>
        limits.Storage.Value is null
        || limits.HasRoom(await _store.UsedOctetsAsync(mailbox, cancellationToken), octets);

    public void Dispose() => _store.Changed -= _quotas.Clear;

    /// <summary>Null: not held now.</summary>
    internal MailboxQuota? Held(MailboxId mailbox) => _quotas.TryGet(mailbox, out var held) ? held : null;
}
