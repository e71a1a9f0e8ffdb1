namespace MailCluster.Shared.Mailboxes;

/// <summary>The level at which a limit is set. Later members override earlier ones.</summary>
public enum LimitLevel
{
    /// <summary>The node's configuration, for all tenants.</summary>
    Configuration,
    Tenant,
    Domain,
    Mailbox,

    /// <summary>A tenant's plan ranks just before Tenant, and a user's plan just before Mailbox.</summary>
    Plan,
}

/// <summary>
/// The limits that are set at one level. Null inherits from the level above, and <see cref="None"/> means unlimited
/// regardless of it.
/// </summary>
/// <param name="StorageOctets">
/// The quota for the stored size of all messages, 0 to <see cref="StorageOctetsMax"/>.
/// </param>
/// <param name="WarningPercent">The percentage of the quota at which the user is warned, 1 to 100.</param>
/// <param name="RetentionDays">The age at which messages are removed, 1 to <see cref="RetentionDaysMax"/> days.</param>
public sealed record MailboxLimits(long? StorageOctets, int? WarningPercent, int? RetentionDays)
{
    public const int None = -1;

    public const long StorageOctetsMax = 1L << 62;

    public const int RetentionDaysMax = 36_500;

    public static readonly MailboxLimits Inherited = new(null, null, null);
}

/// <summary>An effective limit and the level that sets it.</summary>
/// <param name="Value">Null means unlimited.</param>
public readonly record struct EffectiveLimit(long? Value, LimitLevel From);

/// <summary>
/// The limits of one mailbox after inheritance. The stricter of the host's and the tenant's values applies.
/// </summary>
public sealed record EffectiveLimits(EffectiveLimit Storage, EffectiveLimit Warning, EffectiveLimit Retention)
{
    /// <summary>The usage in bytes at which a quota warning is due, or null for never. It is at least 1.</summary>
    public long? WarningOctets { get; } = (Storage.Value, Warning.Value) switch
    {
        (> 0 and var storage, { } percent) => (long)(((Int128)storage * percent + 99) / 100),
        _ => null,
    };

    public static EffectiveLimits Of(
        MailboxLimits configuration, MailboxLimits tenant, MailboxLimits domain, MailboxLimits mailbox) => PartyLimits
        .Of(configuration, tenant, domain, mailbox, MailboxLimits.Inherited, MailboxLimits.Inherited).InForce;

    /// <summary>Whether a message fits within the quota.</summary>
    /// <param name="octets">The declared size (RFC 1870 §4). 0 means undeclared and counts as one byte.</param>
    public bool HasRoom(long used, long octets) =>
        Storage.Value is not { } storage || used <= storage - Math.Max(octets, 1);

    /// <summary>Whether the message would exceed the quota even in an empty mailbox.</summary>
    public bool NeverFits(long octets) => !HasRoom(0, octets);
}
