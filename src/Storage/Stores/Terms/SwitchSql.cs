using MailCluster.Shared.Accounts;

namespace MailCluster.Storage.Stores.Terms;

/// <summary>
/// The bits of the switches that are off, for queries. A test compares them with <see cref="PartySwitches"/>.
/// </summary>
/// <remarks>
/// The host and the tenant each have a default and exceptions, and a switch is off if either party has it off. Within
/// one party, each level is applied as "off | (default &amp; ~on)". The tenant's levels are its default and the user.
/// The host's levels are the tenant's plan, the user's plan and the user, and it can also set a switch for the tenant.
/// </remarks>
internal static class SwitchSql
{
    /// <summary>For the plan of the tenant "t".</summary>
    public const string OfPlan = $"coalesce((SELECT sp.switches_off {PlanSql.OfTenant}), 0)";

    /// <summary>For the plan of the tenant "t", without the host's exceptions.</summary>
    public const string Planned = $"({OfPlan} & (~t.host_switches_on))";

    /// <summary>For the defaults of the tenant "t".</summary>
    public const string OfTenant = $"(t.switches_off | t.host_switches_off | {Planned})";

    /// <summary>
    /// The host's default for the account "a" of the tenant "t". The user's plan overrides the tenant's plan, but does
    /// not turn on what the host has turned off for the tenant.
    /// </summary>
    public const string HostDefault = $"(t.host_switches_off | {AccountPlanned})";

    /// <summary>For the account "a" of the tenant "t".</summary>
    public const string OfAccount = $"({OffByTenant} | {OffByHost})";

    /// <summary>The bit of JMAP, if it is off with IMAP for the account "a" of the tenant "t".</summary>
    public const string JmapWithImap = $"({JmapOffByTenant} | {JmapOffByHost})";

    /// <summary>For the account "o", which may be removed. The tenant of a removed account is negated.</summary>
    public const string OfOwner = $"""
        (o.switches_off | o.host_switches_off | coalesce(
            (SELECT {OwnerTenantDefault} | {OwnerHostDefault} FROM tenant t WHERE t.id = abs(o.tenant)), 0))
        """;

    /// <summary>Applies the user's plan "up" to the plan of the tenant "t".</summary>
    private const string SelectUserPlan =
        $"SELECT up.switches_off | ({Planned} & (~up.switches_on)) FROM service_plan up";

    // The parts for the account "a".
    private const string AccountPlanned = $"coalesce(({SelectUserPlan} WHERE up.name = a.plan), {Planned})";
    private const string OffByTenant = "(a.switches_off | (t.switches_off & (~a.switches_on)))";
    private const string OffByHost = $"(a.host_switches_off | ({HostDefault} & (~a.host_switches_on)))";

    // A party that has IMAP off has JMAP off too, unless it has turned JMAP on for the user.
    private const string JmapOffByTenant = $"""
        CASE WHEN ({OffByTenant} & {SwitchBits.Imap}) <> 0 THEN {SwitchBits.Jmap} & (~a.switches_on) ELSE 0 END
        """;

    private const string JmapOffByHost = $"""
        CASE WHEN ({OffByHost} & {SwitchBits.Imap}) <> 0 THEN {SwitchBits.Jmap} & (~a.host_switches_on) ELSE 0 END
        """;

    // The parts for the account "o": the defaults that it has no exception to.
    private const string OwnerPlanned = $"coalesce(({SelectUserPlan} WHERE up.name = o.plan), {Planned})";
    private const string OwnerTenantDefault = "(t.switches_off & (~o.switches_on))";
    private const string OwnerHostDefault = $"((t.host_switches_off | {OwnerPlanned}) & (~o.host_switches_on))";

    /// <summary>Returns <see cref="OfOwner"/> for an account with another alias.</summary>
    public static string Of(string alias) => OfOwner.Replace("o.", $"{alias}.", StringComparison.Ordinal);
}
