using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Terms.Quotas;

/// <summary>Works out what one party's request does to the limits of a tenant, a domain or a mailbox.</summary>
/// <param name="isWhole">
/// The request states all of the party's values, as PUT and a form do. Only a new value then overrules the tenant's.
/// </param>
internal sealed class LimitChange(Party party, LimitLevel level, NewLimits asked, bool isWhole)
{
    private long? _storage;
    private long? _warning;
    private long? _retention;

    public Refusal? Refusal { get; private set; }

    public List<string> Warnings { get; } = [];

    public bool ChangesRetention { get; private set; }

    /// <summary>The retention time that the request names.</summary>
    public long? Days => _retention;

    public Refusal? Parse() =>
        asked.Storage is { } storage && !LimitText.TryStorage(storage, out _storage)
            ? Refusal.Invalid("\"storage\"", $"{LimitText.SizeForms}, none or inherit is expected.")
        : asked.Warning is { } warning && !LimitText.TryPercent(warning, out _warning)
            ? Refusal.Invalid("\"warning\"", "Use a percentage from 1 to 100, none or inherit.")
        : asked.Retention is { } days && !LimitText.TryDays(days, MailboxLimits.RetentionDaysMax, out _retention)
            ? Refusal.Invalid(
                "\"retention\"",
                $"Use 1 to {MailboxLimits.RetentionDaysMax} whole days (30, 30d, 4w, 1y), none or inherit.")
        : null;

    /// <summary>Returns the limits to store, or null if the request is refused or only repeats them.</summary>
    public TargetLimits? Apply(TargetLimits old, bool mayShorten, AuditEntry audit)
    {
        Refusal = null;
        Warnings.Clear();
        var retention = Apply(old.Retention.AsSet, asked.Retention is not null, _retention);
        var now = new TargetLimits(
            Apply(old.Storage, asked.Storage is not null, _storage),
            isWhole || asked.Warning is not null ? old.Warning.With(Party.Host, level, _warning) : old.Warning,
            old.Retention.ChangeTo(retention));
        if (asked.Storage is not null)
        {
            WarnIfWithoutEffect(now.Storage, _storage);
        }

        if (asked.Retention is not null && !now.Retention.IsKept)
        {
            WarnIfWithoutEffect(retention, _retention);
        }

        if (now.Retention.IsKept && (asked.Retention is not null || now.Retention != old.Retention))
        {
            Warnings.Add($"The {Describe(retention, now.Retention.InForce)} stays in force, because a default never "
                + "shortens it.");
        }

        if (!mayShorten && Shortened(old.Retention, now.Retention) is { } days)
        {
            Refusal ??= Refusal.Conflict(
                QuotaOperations.ShorterRetention,
                $"This removes mail from the inbox once it is {days} day{(days == 1 ? "" : "s")} old, including the "
                + "mail that is there now. Nothing was saved yet. Confirm it below and save again.");
        }

        ChangesRetention = now.Retention != old.Retention;
        Record(audit, "storage", old.Storage, now.Storage);
        Record(audit, "warning", old.Warning, now.Warning);
        Record(audit, "retention", old.Retention.AsSet, retention);
        return Refusal is not null || (isWhole && now == old) ? null : now;
    }

    private static object Text(long? limit) => limit switch
    {
        null => "inherit",
        MailboxLimits.None => "none",
        _ => limit,
    };

    private static string Describe(PartyLimit limit, PartyValue value) => limit.IsRetention
        ? $"{value.Party.Name()}'s retention time ({RetentionWarnings.Days(value)})"
        : $"{value.Party.Name()}'s storage quota ({(value.Value < 0 ? "none" : StorageText.Size(value.Allowance))})";

    private static long? Shortened(KeptRetention old, KeptRetention now) =>
        now.InForce.Allowance < old.InForce.Allowance ? now.InForce.Value : null;

    private PartyLimit Apply(PartyLimit old, bool isNamed, long? value)
    {
        var isNew = value != old.At(party, level);
        var now = isNamed || isWhole ? old.With(party, level, value) : old;
        if (!isNamed)
        {
            return now;
        }

        if (party == Party.Host && (isNew || !isWhole))
        {
            now = now.Overruled(level);
            if (now.At(Party.Tenant, level) != old.At(Party.Tenant, level))
            {
                Warnings.Add($"The {Describe(old, old.OfTenant)} no longer applies here.");
            }
        }
        else if (isNew && !old.TenantMaySet(value))
        {
            Refusal = Refusal.Forbidden($"Only the host can raise a limit above the {Describe(old, old.OfHost)}.");
        }
        else if (!isNew && !isWhole && value is null && old.OfHost.Level == level)
        {
            Refusal = Refusal.Forbidden($"Only the host can remove the {Describe(old, old.OfHost)}.");
        }

        return now;
    }

    private void WarnIfWithoutEffect(PartyLimit now, long? value)
    {
        var inForce = now.InForce;
        var isOverridden = (party, value) switch
        {
            (Party.Host, _) => inForce.Party != party,
            (_, null) => inForce.Level == level,
            _ => !now.HostAllows(value),
        };
        if (isOverridden)
        {
            Warnings.Add($"The {Describe(now, inForce)} stays in force, because the stricter value applies.");
        }
    }

    private void Record(AuditEntry audit, string field, PartyLimit old, PartyLimit now)
    {
        foreach (var one in (Party.Host | Party.Tenant).Each().Where(one => old.At(one, level) != now.At(one, level)))
        {
            audit.Set(
                one == Party.Tenant && party == Party.Host ? $"tenant.{field}" : field, Text(old.At(one, level)),
                Text(now.At(one, level)));
        }
    }
}
