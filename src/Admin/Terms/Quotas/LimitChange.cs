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

    public Refusal? Parse()
    {
        if (asked.Storage is { } storage && !LimitText.TryStorage(storage, out _storage))
        {
            return Refusal.Invalid("\"storage\"", $"{LimitText.SizeForms}, none or inherit is expected.");
        }

        if (asked.Warning is { } warning && !LimitText.TryPercent(warning, out _warning))
        {
            return Refusal.Invalid("\"warning\"", "Use a percentage from 1 to 100, none or inherit.");
        }

        if (asked.Retention is { } days && !LimitText.TryDays(days, MailboxLimits.RetentionDaysMax, out _retention))
        {
            return Refusal.Invalid(
                "\"retention\"",
                $"Use 1 to {MailboxLimits.RetentionDaysMax} whole days (30, 30d, 4w, 1y), none or inherit.");
        }

        return null;
    }

    /// <summary>Returns the limits to store, or null if the request is refused or only repeats them.</summary>
    public TargetLimits? Apply(TargetLimits old, bool mayShorten, AuditEntry audit)
    {
        Refusal = null;
        Warnings.Clear();
        var retention = ChangeLimit(old.Retention.AsSet, isNamed: asked.Retention is not null, _retention);
        var storage = ChangeLimit(old.Storage, isNamed: asked.Storage is not null, _storage);
        var now = new TargetLimits(storage, ChangeWarningLevel(old.Warning), old.Retention.ChangeTo(retention));
        ChangesRetention = now.Retention != old.Retention;

        if (asked.Storage is not null)
        {
            WarnIfWithoutEffect(now.Storage, _storage);
        }

        WarnOfRetention(retention, now.Retention);

        var shortensRetention = now.Retention.InForce.Allowance < old.Retention.InForce.Allowance;
        if (shortensRetention && !mayShorten)
        {
            Refusal ??= AskForConfirmation(now.Retention.InForce.Allowance);
        }

        Record(audit, "storage", old.Storage, now.Storage);
        Record(audit, "warning", old.Warning, now.Warning);
        Record(audit, "retention", old.Retention.AsSet, retention);

        var isRepeat = isWhole && now == old;
        if (Refusal is not null || isRepeat)
        {
            return null;
        }

        return now;
    }

    private static object Text(long? limit) => limit switch
    {
        null => "inherit",
        MailboxLimits.None => "none",
        _ => limit,
    };

    private static string Describe(PartyLimit limit, PartyValue value)
    {
        if (limit.IsRetention)
        {
            return $"{value.Party.Name()}'s retention time ({RetentionWarnings.Days(value)})";
        }

        var size = value.Value < 0 ? "none" : StorageText.Size(value.Allowance);
        return $"{value.Party.Name()}'s storage quota ({size})";
    }

    private static Refusal AskForConfirmation(long days) => Refusal.Conflict(
        QuotaOperations.ShorterRetention,
        $"This removes mail from the inbox once it is {days} day{(days == 1 ? "" : "s")} old, including the "
        + "mail that is there now. Nothing was saved yet. Confirm it below and save again.");

    /// <summary>The warning level has one value for both parties, which is stored as the host's.</summary>
    private PartyLimit ChangeWarningLevel(PartyLimit old)
    {
        var isStated = isWhole || asked.Warning is not null;
        return isStated ? old.With(Party.Host, level, _warning) : old;
    }

    /// <param name="isNamed">Whether the request has a value for this limit.</param>
    /// <param name="value">Null to inherit the limit.</param>
    private PartyLimit ChangeLimit(PartyLimit old, bool isNamed, long? value)
    {
        if (!isNamed)
        {
            return isWhole ? old.With(party, level, value) : old;
        }

        var isNew = value != old.At(party, level);
        var now = old.With(party, level, value);
        if (party == Party.Host)
        {
            var overrulesTenant = isNew || !isWhole;
            return overrulesTenant ? OverruleTenant(old, now) : now;
        }

        if (isNew && !old.TenantMaySet(value))
        {
            Refusal = Refusal.Forbidden($"Only the host can raise a limit above the {Describe(old, old.OfHost)}.");
        }

        // The tenant has no value to remove, so its "inherit" can only mean the host's value at this level.
        var inheritsAgain = !isNew && !isWhole && value is null;
        if (inheritsAgain && old.OfHost.Level == level)
        {
            Refusal = Refusal.Forbidden($"Only the host can remove the {Describe(old, old.OfHost)}.");
        }

        return now;
    }

    private PartyLimit OverruleTenant(PartyLimit old, PartyLimit now)
    {
        var overruled = now.Overruled(level);
        if (overruled.At(Party.Tenant, level) != old.At(Party.Tenant, level))
        {
            Warnings.Add($"The {Describe(old, old.OfTenant)} no longer applies here.");
        }

        return overruled;
    }

    private void WarnOfRetention(PartyLimit asSet, KeptRetention now)
    {
        var isNamed = asked.Retention is not null;
        if (isNamed && !now.IsKept)
        {
            WarnIfWithoutEffect(asSet, _retention);
        }

        if (now.IsKept && (isNamed || ChangesRetention))
        {
            Warnings.Add($"The {Describe(asSet, now.InForce)} stays in force, because a default never "
                + "shortens it.");
        }
    }

    private void WarnIfWithoutEffect(PartyLimit now, long? value)
    {
        if (IsOverridden(now, value))
        {
            Warnings.Add($"The {Describe(now, now.InForce)} stays in force, because the stricter value applies.");
        }
    }

    private bool IsOverridden(PartyLimit now, long? value)
    {
        if (party == Party.Host)
        {
            return now.InForce.Party != Party.Host;
        }

        // The tenant asks to inherit, which has no effect while the host has a value at this level.
        if (value is null)
        {
            return now.InForce.Level == level;
        }

        return !now.HostAllows(value);
    }

    private void Record(AuditEntry audit, string field, PartyLimit old, PartyLimit now)
    {
        foreach (var owner in (Party.Host | Party.Tenant).Each())
        {
            var oldValue = old.At(owner, level);
            var newValue = now.At(owner, level);
            if (oldValue == newValue)
            {
                continue;
            }

            var isOverruled = owner == Party.Tenant && party == Party.Host;
            audit.Set(isOverruled ? $"tenant.{field}" : field, Text(oldValue), Text(newValue));
        }
    }
}
