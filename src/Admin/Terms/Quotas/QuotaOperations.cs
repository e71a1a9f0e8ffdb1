using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Terms.Quotas;

/// <summary>The level at which a limit is set. The names are part of the API's operation ids.</summary>
internal enum QuotaLevel
{
    Tenant,
    Domain,
    Mailbox,
}

/// <summary>Manages the storage quota, warning level and retention time of tenants, domains and mailboxes.</summary>
internal sealed class QuotaOperations(
    CallerDirectory lookup, IQuotaStore store, PartyLimitStore parties, MailboxQuotas quotas)
{
    /// <summary>The title of the refusal that asks for a confirmation.</summary>
    public const string ShorterRetention = "The retention time would be shorter";

    public static string NameOf(QuotaLevel level) => level.ToString().ToLowerInvariant();

    public static long? Percent(long? used, EffectiveLimits limits) =>
        used is { } octets && limits.Storage.Value is { } storage ? StorageText.Percent(octets, storage) : null;

    public async Task<Outcome<QuotaView>> FindAsync(
        Caller caller, QuotaLevel level, string name, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadMailbox) is { } denied)
        {
            return denied;
        }

        if (await TargetAsync(caller, level, name, cancellationToken) is not { } target
            || await store.FindAsync(target.Limits, cancellationToken) is not { } levels)
        {
            return Refusal.NotFound(NameOf(level), name);
        }

        var limits = quotas.ByParty(levels);
        long? used = levels.Id is { } mailbox ? await store.UsedOctetsAsync(mailbox, cancellationToken) : null;
        var retention = quotas.ByParty(await parties.WithoutExceptionsAsync(levels, cancellationToken)).Retention;
        var inForce = KeptRetention.InForceOf(retention, limits.Retention);
        return new QuotaView(
            levels.Name, View(limits.Storage), View(limits.Warning), View(retention, inForce), used,
            Percent(used, limits.InForce));
    }

    /// <summary>Changes the caller's values that the request names.</summary>
    public Task<Refusal?> ChangeAsync(
        Caller caller, QuotaLevel level, string name, NewLimits asked, CancellationToken cancellationToken) =>
        SetAsync(caller, level, name, asked, isWhole: false, mayShorten: true, cancellationToken);

    /// <summary>Sets all of the caller's values. An omitted one is inherited, and a repeat changes nothing.</summary>
    /// <param name="mayShorten">If false, a shorter retention time is refused, because it removes mail.</param>
    public Task<Refusal?> ReplaceAsync(
        Caller caller, QuotaLevel level, string name, NewLimits asked, bool mayShorten,
        CancellationToken cancellationToken) =>
        SetAsync(caller, level, name, asked, isWhole: true, mayShorten, cancellationToken);

    /// <summary>Shortens the tenant's longer retention times in a tenant or a domain to the host's.</summary>
    /// <param name="confirmation">If null, this only lists the changes, and returns their confirmation.</param>
    public async Task<Outcome<EnforcementView>> EnforceAsync(
        Caller caller, QuotaLevel level, string name, string? confirmation, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        if (await TargetAsync(caller, level, name, cancellationToken) is not { } target)
        {
            return Refusal.NotFound(NameOf(level), name);
        }

        var preview = EnforcementView.Of(await parties.ListOwnAsync(target.Limits, cancellationToken));
        if (confirmation is null)
        {
            return preview;
        }

        using var audit = caller.Audit("quota.enforce", target.Tenant, target.Name)
            .Set("shortened", null, preview.Shortened.Select(static one => one.Name).ToArray());
        var change = await parties.EnforceAsync(
            target.Limits, own => EnforcementView.Of(own).Confirmation == confirmation, cancellationToken);
        if (change != DirectoryChange.Done)
        {
            return Refusal.Conflict(
                "The confirmation does not match", "Nothing was changed. Get a new preview, and confirm that.");
        }

        return preview;
    }

    /// <summary>Whether a tenant may make this change: the host's quota and retention time must not grow.</summary>
    public static bool MayLower(PartyLimits old, PartyLimits now) =>
        old.Storage.HostAllows(now.Storage.OfHost.Value) && old.Retention.HostAllows(now.Retention.OfHost.Value);

    private static string NameOf(LimitLevel level) => level.ToString().ToLowerInvariant();

    private static LimitView View(PartyLimit limit) => View(limit, limit.InForce);

    private static LimitView View(PartyLimit limit, PartyValue inForce)
    {
        var view = new LimitView(inForce.Limit.Value, NameOf(inForce.Level));
        return limit.OfTenant.Value is null ? view : view with
        {
            SetBy = inForce.Party.Name(),
            HostValue = limit.OfHost.Limit.Value,
            HostFrom = NameOf(limit.OfHost.Level),
            TenantValue = limit.OfTenant.Limit.Value,
            TenantFrom = NameOf(limit.OfTenant.Level),
        };
    }

    private async Task<Refusal?> SetAsync(
        Caller caller, QuotaLevel level, string name, NewLimits asked, bool isWhole, bool mayShorten,
        CancellationToken cancellationToken)
    {
        var at = level switch
        {
            QuotaLevel.Tenant => LimitLevel.Tenant,
            QuotaLevel.Domain => LimitLevel.Domain,
            _ => LimitLevel.Mailbox,
        };
        var change = new LimitChange(caller.Party, at, asked, isWhole);
        if ((caller.Require(level == QuotaLevel.Tenant ? Permission.ChangeHost : Permission.ChangeTenant)
            ?? change.Parse()) is { } refusal)
        {
            return refusal;
        }

        if (await TargetAsync(caller, level, name, cancellationToken) is not { } target)
        {
            return Refusal.NotFound(NameOf(level), name);
        }

        using var audit = new AuditScope(caller.Actor, "quota.set", target.Tenant, target.Name, target.Account);
        if (await parties.ChangeAsync(
                target.Limits, quotas.ByParty, limits => change.Apply(limits, mayShorten, audit), cancellationToken)
            == DirectoryChange.NotFound || change.Refusal is not null)
        {
            return change.Refusal ?? Refusal.NotFound(NameOf(level), name);
        }

        change.Warnings.ForEach(caller.Warn);
        if (level == QuotaLevel.Mailbox)
        {
            return null;
        }

        if (caller.IsHost && (asked.Retention is not null || change.ChangesRetention))
        {
            RetentionWarnings.Warn(caller, await parties.ListOwnAsync(target.Limits, cancellationToken), at);
        }
        else if (change is { ChangesRetention: true, Days: > 0 and var days }
            && await parties.HasLongerRetentionAsync(target.Name, days, cancellationToken))
        {
            caller.Warn(
                "Some mailboxes keep a longer retention time that the host has set. Shorten it for each of them.");
        }

        return null;
    }

    /// <summary>Uses the stored name, because the caller may have written a domain in its other IDN form.</summary>
    private async ValueTask<Target?> TargetAsync(
        Caller caller, QuotaLevel level, string name, CancellationToken cancellationToken) => level switch
        {
            QuotaLevel.Tenant when await lookup.FindTenantAsync(caller, name, cancellationToken) is { } tenant =>
                new(new LimitTarget.Tenant(tenant.Name), tenant.Name, tenant.Id, null),
            QuotaLevel.Domain when await lookup.FindDomainAsync(caller, name, cancellationToken) is { } domain =>
                new(new LimitTarget.Domain(domain.Name), domain.Name, domain.Tenant, null),
            QuotaLevel.Mailbox when await lookup.FindUserAsync(caller, name, cancellationToken) is { } user =>
                new(new LimitTarget.Account(user.LocalPart, user.DomainName), user.Address, user.Tenant, user.Id),
            _ => null,
        };

    private sealed record Target(LimitTarget Limits, string Name, TenantId Tenant, AccountId? Account);
}
