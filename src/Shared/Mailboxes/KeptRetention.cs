using MailCluster.Shared.Accounts;

namespace MailCluster.Shared.Mailboxes;

/// <summary>
/// The retention time of one tenant, domain or mailbox. A shorter default leaves the tenant's own time in force, by an
/// exception that takes the place of the host's value at this level (decision 85).
/// </summary>
/// <param name="AsSet">The values as the parties have set them at this level.</param>
/// <param name="Days">The exception, or null if none is needed.</param>
internal readonly record struct KeptRetention(PartyLimit AsSet, LimitLevel Level, long? Days = null)
{
    /// <summary>The values as they are stored, and as every reader finds them.</summary>
    public PartyLimit Stored => Days is null ? AsSet : AsSet.With(Party.Host, Level, Days);

    /// <summary>True if mail is kept for longer than the host's value allows.</summary>
    public bool IsKept => Stored.InForce.Allowance > AsSet.InForce.Allowance;

    public PartyValue InForce => InForceOf(AsSet, Stored);

    /// <summary>A time that only an exception keeps in force counts as the tenant's.</summary>
    public static PartyValue InForceOf(PartyLimit asSet, PartyLimit stored) =>
        stored.InForce.Allowance > asSet.InForce.Allowance
            ? asSet.OfTenant with { Value = stored.InForce.Value }
            : asSet.InForce;

    /// <summary>Returns the state after any value has changed, at this level or above it.</summary>
    public KeptRetention ChangeTo(PartyLimit now)
    {
        // The host's value for a single mailbox is no default.
        if (now.At(Party.Tenant, Level) is null || now.Mailbox is not null)
        {
            return new(now, Level);
        }

        var kept = Math.Min(InForce.Allowance, now.OfTenant.Allowance);
        if (Days is null && now.OfHost.Allowance >= kept)
        {
            return new(now, Level);
        }

        // An exception outlasts a longer default, because another node may be configured with a shorter one.
        var days = Math.Max(kept, now.OfHost.Allowance);
        return new(now, Level, days == long.MaxValue ? MailboxLimits.None : days);
    }
}
