using MailCluster.Shared.Accounts;

namespace MailCluster.Shared.Mailboxes;

/// <summary>
/// One limit of a mailbox, as the host and the tenant have set it at each level. The values are those of
/// <see cref="MailboxLimits"/>. The two whose names start with Own are the tenant's.
/// </summary>
internal readonly record struct PartyLimit(
    long? Preset, long? Tenant, long? Domain, long? Mailbox, long? OwnDomain = null, long? OwnMailbox = null)
{
    /// <summary>
    /// Retention deletes mail, so a tenant's time for a domain skips a mailbox for which the host has set one. That
    /// exemption may be the tenant's own, from a version that did not record the party.
    /// </summary>
    public bool IsRetention { get; init; }

    public long? TenantPlan { get; init; }

    public long? UserPlan { get; init; }

    public PartyValue OfHost => Parties.Strictest(
        new(Party.Host, LimitLevel.Configuration, Preset ?? MailboxLimits.None),
        new(Party.Host, LimitLevel.Plan, TenantPlan), new(Party.Host, LimitLevel.Tenant, Tenant),
        new(Party.Host, LimitLevel.Domain, Domain), new(Party.Host, LimitLevel.Plan, UserPlan),
        new(Party.Host, LimitLevel.Mailbox, Mailbox));

    public PartyValue OfTenant => Parties.Strictest(
        new(Party.Tenant, LimitLevel.Domain, IsRetention && Mailbox is not null ? null : OwnDomain),
        new(Party.Tenant, LimitLevel.Mailbox, OwnMailbox));

    public PartyValue InForce => Parties.Strictest(OfHost, OfTenant);

    public bool HostAllows(long? value) =>
        value is null || (OfHost with { Value = value }).Allowance <= OfHost.Allowance;

    /// <summary>A tenant may always lower its own value, even if that stays above the host's.</summary>
    public bool TenantMaySet(long? value) => HostAllows(value)
        || (OfTenant.Value is not null && (OfTenant with { Value = value }).Allowance <= OfTenant.Allowance);

    public long? At(Party party, LimitLevel level) => (party, level) switch
    {
        (Party.Host, LimitLevel.Tenant) => Tenant,
        (Party.Host, LimitLevel.Domain) => Domain,
        (Party.Host, LimitLevel.Mailbox) => Mailbox,
        (Party.Tenant, LimitLevel.Domain) => OwnDomain,
        (Party.Tenant, LimitLevel.Mailbox) => OwnMailbox,
        _ => null,
    };

    public PartyLimit With(Party party, LimitLevel level, long? value) => (party, level) switch
    {
        (Party.Host, LimitLevel.Tenant) => this with { Tenant = value },
        (Party.Host, LimitLevel.Domain) => this with { Domain = value },
        (Party.Host, LimitLevel.Mailbox) => this with { Mailbox = value },
        (Party.Tenant, LimitLevel.Domain) => this with { OwnDomain = value },
        (Party.Tenant, LimitLevel.Mailbox) => this with { OwnMailbox = value },
        _ => this,
    };

    /// <summary>Replaces the tenant's value at a level, so that what the host has just set there applies.</summary>
    public PartyLimit Overruled(LimitLevel level)
    {
        var cleared = With(Party.Tenant, level, null);

        // A retention time of the tenant that is not in the way may be an exemption.
        if (IsRetention && cleared.InForce.Allowance <= InForce.Allowance)
        {
            return this;
        }

        // The tenant's value for the domain would apply instead: a quota now, a time once the host removes its own.
        var isException = IsRetention ? OwnDomain > 0 && OwnDomain < OwnMailbox : cleared.InForce.Party == Party.Tenant;
        return isException ? With(Party.Tenant, level, At(Party.Host, level)) : cleared;
    }
}

/// <summary>All limits of a tenant, a domain or a mailbox.</summary>
/// <param name="Warning">It restricts nobody, so both parties change the host's values.</param>
internal sealed record PartyLimits(PartyLimit Storage, PartyLimit Warning, PartyLimit Retention)
{
    public EffectiveLimits InForce => new(Storage.InForce.Limit, Warning.InForce.Limit, Retention.InForce.Limit);

    public static PartyLimits Of(
        MailboxLimits preset, MailboxLimits tenant, MailboxLimits domain, MailboxLimits mailbox,
        MailboxLimits ownDomain, MailboxLimits ownMailbox)
    {
        return new(
            Pick(static level => level.StorageOctets), Pick(static level => level.WarningPercent),
            Pick(static level => level.RetentionDays) with { IsRetention = true });

        PartyLimit Pick(Func<MailboxLimits, long?> of) =>
            new(of(preset), of(tenant), of(domain), of(mailbox), of(ownDomain), of(ownMailbox));
    }

    /// <summary>Adds the storage quotas of the plans, which hold no warning level or retention time.</summary>
    public PartyLimits WithPlans(long? ofTenant, long? ofUser) =>
        this with { Storage = Storage with { TenantPlan = ofTenant, UserPlan = ofUser } };
}
