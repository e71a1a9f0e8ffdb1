using System.Globalization;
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

    /// <summary>Returns the permission that a change of the limits needs.</summary>
    public static Permission PermissionFor(QuotaLevel level) =>
        level == QuotaLevel.Tenant ? Permission.ChangeHost : Permission.ChangeTenant;

    public static long? Percent(long? used, EffectiveLimits limits)
    {
        if (used is null || limits.Storage.Value is not { } storage)
        {
            return null;
        }

        return StorageText.Percent(used.Value, storage);
    }

    public async Task<Outcome<QuotaView>> FindAsync(
        Caller caller, QuotaLevel level, string name, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadMailbox) is { } denied)
        {
            return denied;
        }

        if (await TargetAsync(caller, level, name, cancellationToken) is not { } target)
        {
            return Refusal.NotFound(NameOf(level), name);
        }

        if (await store.FindAsync(target.Limits, cancellationToken) is not { } levels)
        {
            return Refusal.NotFound(NameOf(level), name);
        }

        var limits = quotas.ByParty(levels);
        long? used = null;
        if (levels.Id is { } mailbox)
        {
            used = await store.UsedOctetsAsync(mailbox, cancellationToken);
        }

        var withoutExceptions = await parties.WithoutExceptionsAsync(levels, cancellationToken);
        var retention = quotas.ByParty(withoutExceptions).Retention;
        var inForce = KeptRetention.InForceOf(retention, limits.Retention);
        return new QuotaView(
            levels.Name, View(level, limits.Storage), View(level, limits.Warning), View(level, retention, inForce),
            used, Percent(used, limits.InForce));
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

    private static LimitLevel LimitLevelOf(QuotaLevel level) => level switch
    {
        QuotaLevel.Tenant => LimitLevel.Tenant,
        QuotaLevel.Domain => LimitLevel.Domain,
        _ => LimitLevel.Mailbox,
    };

    private static LimitView View(QuotaLevel level, PartyLimit limit) => View(level, limit, limit.InForce);

    private static LimitView View(QuotaLevel level, PartyLimit limit, PartyValue inForce)
    {
        var view = new LimitView(inForce.Limit.Value, NameOf(inForce.Level));
        if (inForce.Level != LimitLevelOf(level))
        {
            view = view with { InheritedValue = view.Value?.ToString(CultureInfo.InvariantCulture) ?? "none" };
        }

        if (limit.OfTenant.Value is null)
        {
            return view;
        }

        return view with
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
        if (caller.Require(PermissionFor(level)) is { } denied)
        {
            return denied;
        }

        var change = new LimitChange(caller.Party, LimitLevelOf(level), asked, isWhole);
        if (change.Parse() is { } invalid)
        {
            return invalid;
        }

        if (await TargetAsync(caller, level, name, cancellationToken) is not { } target)
        {
            return Refusal.NotFound(NameOf(level), name);
        }

        using var audit = new AuditScope(caller.Actor, "quota.set", target.Tenant, target.Name, target.Account);
        var result = await parties.ChangeAsync(
            target.Limits, quotas.ByParty, limits => change.Apply(limits, mayShorten, audit), cancellationToken);
        if (change.Refusal is { } refusal)
        {
            return refusal;
        }

        if (result == DirectoryChange.NotFound)
        {
            return Refusal.NotFound(NameOf(level), name);
        }

        foreach (var warning in change.Warnings)
        {
            caller.Warn(warning);
        }

        if (level != QuotaLevel.Mailbox)
        {
            await WarnOfOtherRetentionsAsync(caller, level, target, asked, change, cancellationToken);
        }

        return null;
    }

    /// <summary>Tells the caller where the other party's retention times apply instead of the new default.</summary>
    private async Task WarnOfOtherRetentionsAsync(
        Caller caller, QuotaLevel level, Target target, NewLimits asked, LimitChange change,
        CancellationToken cancellationToken)
    {
        var concernsRetention = asked.Retention is not null || change.ChangesRetention;
        if (caller.IsHost && concernsRetention)
        {
            var own = await parties.ListOwnAsync(target.Limits, cancellationToken);
            RetentionWarnings.Warn(caller, own, LimitLevelOf(level));
            return;
        }

        var setsNewDays = change.ChangesRetention && change.Days > 0;
        if (!setsNewDays)
        {
            return;
        }

        if (await parties.HasLongerRetentionAsync(target.Name, change.Days!.Value, cancellationToken))
        {
            caller.Warn(
                "Some mailboxes keep a longer retention time that the host has set. Shorten it for each of them.");
        }
    }

    /// <summary>Uses the stored name, because the caller may have written a domain in its other IDN form.</summary>
    private async ValueTask<Target?> TargetAsync(
        Caller caller, QuotaLevel level, string name, CancellationToken cancellationToken)
    {
        switch (level)
        {
            case QuotaLevel.Tenant:
                var tenant = await lookup.FindTenantAsync(caller, name, cancellationToken);
                return tenant is null ? null : Target.Of(tenant);
            case QuotaLevel.Domain:
                var domain = await lookup.FindDomainAsync(caller, name, cancellationToken);
                return domain is null ? null : Target.Of(domain);
            case QuotaLevel.Mailbox:
                var user = await lookup.FindUserAsync(caller, name, cancellationToken);
                return user is null ? null : Target.Of(user);
            default:
                return null;
        }
    }

    private sealed record Target(LimitTarget Limits, string Name, TenantId Tenant, AccountId? Account)
    {
        public static Target Of(TenantState tenant) =>
            new(new LimitTarget.Tenant(tenant.Name), tenant.Name, tenant.Id, Account: null);

        public static Target Of(DomainRecord domain) =>
            new(new LimitTarget.Domain(domain.Name), domain.Name, domain.Tenant, Account: null);

        public static Target Of(AccountRecord user) =>
            new(new LimitTarget.Account(user.LocalPart, user.DomainName), user.Address, user.Tenant, user.Id);
    }
}
