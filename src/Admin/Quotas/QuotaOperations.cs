using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Storage.Stores;

namespace MailCluster.Admin.Quotas;

/// <summary>The level at which a limit is set. The names are part of the API's operation ids.</summary>
internal enum QuotaLevel
{
    Tenant,
    Domain,
    Mailbox,
}

/// <summary>Manages the storage quota, warning level and retention time of tenants, domains and mailboxes.</summary>
internal sealed class QuotaOperations(CallerDirectory lookup, IQuotaStore store, MailboxQuotas quotas)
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

        var limits = quotas.Of(levels);
        long? used = levels.Id is { } mailbox ? await store.UsedOctetsAsync(mailbox, cancellationToken) : null;
        return new QuotaView(
            levels.Name, View(limits.Storage), View(limits.Warning), View(limits.Retention), used,
            Percent(used, limits));
    }

    public Task<Refusal?> ChangeAsync(
        Caller caller, QuotaLevel level, string name, NewLimits asked, CancellationToken cancellationToken) =>
        ChangeAsync(caller, level, name, asked, mayShorten: true, cancellationToken);

    /// <param name="mayShorten">If false, a shorter retention time is refused, because it removes mail.</param>
    public async Task<Refusal?> ChangeAsync(
        Caller caller, QuotaLevel level, string name, NewLimits asked, bool mayShorten,
        CancellationToken cancellationToken)
    {
        long? storage = null;
        long? warning = null;
        long? retention = null;
        if (caller.Require(level == QuotaLevel.Tenant ? Permission.ChangeHost : Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        if (asked.Storage is { } storageText && !LimitText.TryStorage(storageText, out storage))
        {
            return Refusal.Invalid("\"storage\"", $"{LimitText.SizeForms}, none or inherit is expected.");
        }

        if (asked.Warning is { } warningText && !LimitText.TryPercent(warningText, out warning))
        {
            return Refusal.Invalid("\"warning\"", "Use a percentage from 1 to 100, none or inherit.");
        }

        if (asked.Retention is { } retentionText
            && !LimitText.TryDays(retentionText, MailboxLimits.RetentionDaysMax, out retention))
        {
            return Refusal.Invalid(
                "\"retention\"",
                $"Use 1 to {MailboxLimits.RetentionDaysMax} whole days (30, 30d, 4w, 1y), none or inherit.");
        }

        if (await TargetAsync(caller, level, name, cancellationToken) is not { } target
            || await store.FindAsync(target.Limits, cancellationToken) is not { } levels)
        {
            return Refusal.NotFound(NameOf(level), name);
        }

        if (Check(caller, quotas.Of(levels), quotas.Of(With(levels, level, Apply)), mayShorten) is { } refusal)
        {
            return refusal;
        }

        using var audit = new AuditScope(caller.Actor, "quota.set", target.Tenant, levels.Name, target.Account);
        return Refusal.From(await store.ChangeAsync(target.Limits, Change, cancellationToken), NameOf(level), name);

        MailboxLimits Apply(MailboxLimits old) => new(
            asked.Storage is null ? old.StorageOctets : storage,
            asked.Warning is null ? old.WarningPercent : (int?)warning,
            asked.Retention is null ? old.RetentionDays : (int?)retention);

        MailboxLimits Change(MailboxLimits old)
        {
            var now = Apply(old);
            audit.Set("storage", Text(old.StorageOctets), Text(now.StorageOctets))
                .Set("warning", Text(old.WarningPercent), Text(now.WarningPercent))
                .Set("retention", Text(old.RetentionDays), Text(now.RetentionDays));
            return now;
        }
    }

    /// <summary>Whether a tenant may make this change: neither the quota nor the retention time may grow.</summary>
    public static bool MayLower(EffectiveLimits old, EffectiveLimits now) =>
        (now.Storage.Value ?? long.MaxValue) <= (old.Storage.Value ?? long.MaxValue)
        && (now.Retention.Value ?? long.MaxValue) <= (old.Retention.Value ?? long.MaxValue);

    private static LimitLevels With(LimitLevels levels, QuotaLevel level, Func<MailboxLimits, MailboxLimits> change) =>
        level switch
        {
            QuotaLevel.Tenant => levels with { Tenant = change(levels.Tenant) },
            QuotaLevel.Domain => levels with { Domain = change(levels.Domain) },
            _ => levels with { Mailbox = change(levels.Mailbox) },
        };

    private static Refusal? Check(Caller caller, EffectiveLimits old, EffectiveLimits now, bool mayShorten) =>
        !caller.IsHost && !MayLower(old, now)
            ? Refusal.Forbidden("Only the host can raise a storage quota or a retention time.")
        : !mayShorten && now.Retention.Value is { } days && days < (old.Retention.Value ?? long.MaxValue)
            ? Refusal.Conflict(
                ShorterRetention,
                $"This removes mail from the inbox once it is {days} day{(days == 1 ? "" : "s")} old, including the "
                + "mail that is there now. Nothing was saved yet. Confirm it below and save again.")
        : null;

    private static object Text(long? limit) => limit switch
    {
        null => "inherit",
        MailboxLimits.None => "none",
        _ => limit,
    };

    private static LimitView View(EffectiveLimit limit) => new(limit.Value, limit.From switch
    {
        LimitLevel.Tenant => "tenant",
        LimitLevel.Domain => "domain",
        LimitLevel.Mailbox => "mailbox",
        _ => "configuration",
    });

    /// <summary>Uses the stored name, because the caller may have written a domain in its other IDN form.</summary>
    private async ValueTask<Target?> TargetAsync(
        Caller caller, QuotaLevel level, string name, CancellationToken cancellationToken) => level switch
        {
            QuotaLevel.Tenant when await lookup.FindTenantAsync(caller, name, cancellationToken) is { } tenant =>
                new(new LimitTarget.Tenant(tenant.Name), tenant.Id, null),
            QuotaLevel.Domain when await lookup.FindDomainAsync(caller, name, cancellationToken) is { } domain =>
                new(new LimitTarget.Domain(domain.Name), domain.Tenant, null),
            QuotaLevel.Mailbox when await lookup.FindUserAsync(caller, name, cancellationToken) is { } user =>
                new(new LimitTarget.Account(user.LocalPart, user.DomainName), user.Tenant, user.Id),
            _ => null,
        };

    private sealed record Target(LimitTarget Limits, TenantId Tenant, AccountId? Account);
}
