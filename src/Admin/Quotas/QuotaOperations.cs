using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Frontend.Admin;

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
    public static string NameOf(QuotaLevel level) => level.ToString().ToLowerInvariant();

    public static long? Percent(long? used, EffectiveLimits limits) =>
        used is { } octets && limits.Storage.Value is { } storage ? StorageText.Percent(octets, storage) : null;

    public async Task<Outcome<QuotaView>> FindAsync(
        Caller caller, QuotaLevel level, string name, CancellationToken cancellationToken)
    {
        if (await TargetAsync(caller, level, name, cancellationToken) is not { } target
            || await store.FindAsync(target, cancellationToken) is not { } levels)
        {
            return Refusal.NotFound(NameOf(level), name);
        }

        var limits = quotas.Of(levels);
        long? used = levels.Id is { } mailbox ? await store.UsedOctetsAsync(mailbox, cancellationToken) : null;
        return new QuotaView(
            levels.Name, View(limits.Storage), View(limits.Warning), View(limits.Retention), used,
            Percent(used, limits));
    }

    public async Task<Refusal?> ChangeAsync(
        Caller caller, QuotaLevel level, string name, NewLimits asked, CancellationToken cancellationToken)
    {
        long? storage = null;
        long? warning = null;
        long? retention = null;
        if (!caller.IsHost)
        {
            return Refusal.HostOnly;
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

        var change = await TargetAsync(caller, level, name, cancellationToken) is not { } target
            ? DirectoryChange.NotFound
            : await store.ChangeAsync(
                target,
                limits => new(
                    asked.Storage is null ? limits.StorageOctets : storage,
                    asked.Warning is null ? limits.WarningPercent : (int?)warning,
                    asked.Retention is null ? limits.RetentionDays : (int?)retention),
                cancellationToken);
        return Refusal.From(change, NameOf(level), name);
    }

    private static LimitView View(EffectiveLimit limit) => new(limit.Value, limit.From switch
    {
        LimitLevel.Tenant => "tenant",
        LimitLevel.Domain => "domain",
        LimitLevel.Mailbox => "mailbox",
        _ => "configuration",
    });

    /// <summary>Uses the stored name, because the caller may have written a domain in its other IDN form.</summary>
    private async ValueTask<LimitTarget?> TargetAsync(
        Caller caller, QuotaLevel level, string name, CancellationToken cancellationToken) => level switch
        {
            QuotaLevel.Tenant when await lookup.FindTenantAsync(caller, name, cancellationToken) is { } tenant =>
                new LimitTarget.Tenant(tenant.Name),
            QuotaLevel.Domain when await lookup.FindDomainAsync(caller, name, cancellationToken) is { } domain =>
                new LimitTarget.Domain(domain.Name),
            QuotaLevel.Mailbox when await lookup.FindUserAsync(caller, name, cancellationToken) is { } user =>
                new LimitTarget.Account(user.LocalPart, user.DomainName),
            _ => null,
        };
}
