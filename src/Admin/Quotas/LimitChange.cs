using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Admin.Quotas;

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

    /// <summary>The retention time that the request has newly set.</summary>
    public long? NewDays { get; private set; }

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
    public PartyLimits? Apply(PartyLimits old, bool mayShorten, AuditEntry audit)
    {
        Refusal = null;
        Warnings.Clear();
        var now = new PartyLimits(
            Apply(old.Storage, asked.Storage is not null, _storage),
            isWhole || asked.Warning is not null ? old.Warning.With(Party.Host, level, _warning) : old.Warning,
            Apply(old.Retention, asked.Retention is not null, _retention));
        if (!mayShorten && Shortened(old.Retention, now.Retention) is { } days)
        {
            Refusal ??= Refusal.Conflict(
                QuotaOperations.ShorterRetention,
                $"This removes mail from the inbox once it is {days} day{(days == 1 ? "" : "s")} old, including the "
                + "mail that is there now. Nothing was saved yet. Confirm it below and save again.");
        }

        NewDays = now.Retention == old.Retention ? null : _retention;
        Record(audit, "storage", old.Storage, now.Storage);
        Record(audit, "warning", old.Warning, now.Warning);
        Record(audit, "retention", old.Retention, now.Retention);
        return Refusal is not null || (isWhole && now == old) ? null : now;
    }

    private static object Text(long? limit) => limit switch
    {
        null => "inherit",
        MailboxLimits.None => "none",
        _ => limit,
    };

    private static string Describe(PartyLimit limit, PartyValue value) => limit.IsRetention
        ? $"{value.Party.Name()}'s retention time ({(value.Value < 0 ? "none" : $"{value.Value} days")})"
        : $"{value.Party.Name()}'s storage quota ({(value.Value < 0 ? "none" : StorageText.Size(value.Allowance))})";

    /// <summary>The host's time also caps the mailboxes that the tenant has exempted from a shorter one.</summary>
    private long? Shortened(PartyLimit old, PartyLimit now) =>
        now.InForce.Allowance < old.InForce.Allowance ? now.InForce.Value
        : level != LimitLevel.Mailbox && now.OfHost.Allowance < old.OfHost.Allowance ? now.OfHost.Value : null;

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
        else if (isNew && !old.HostAllows(value))
        {
            Refusal = Refusal.Forbidden($"Only the host can raise a limit above the {Describe(old, old.OfHost)}.");
        }
        else if (!isNew && !isWhole && value is null && old.OfHost.Level == level)
        {
            Refusal = Refusal.Forbidden($"Only the host can remove the {Describe(old, old.OfHost)}.");
        }

        var inForce = now.InForce;
        if (party == Party.Host ? inForce.Party != party
            : value is null ? inForce.Level == level : !now.HostAllows(value))
        {
            Warnings.Add($"The {Describe(now, inForce)} stays in force.");
        }

        return now;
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
