using MailCluster.Shared.Accounts;

namespace MailCluster.Storage.Stores.Terms;

/// <summary>
/// The bits of the switches that are off, for queries. A test compares them with <see cref="PartySwitches"/>.
/// </summary>
internal static class SwitchSql
{
    /// <summary>For the plan of the tenant "t".</summary>
    public const string OfPlan = $"coalesce((SELECT sp.switches_off {PlanSql.OfTenant}), 0)";

    /// <summary>For the defaults of the tenant "t".</summary>
    public const string OfTenant = $"(t.switches_off | t.host_switches_off | {Planned})";

    /// <summary>
    /// The host's default for the account "a" of the tenant "t". The user's plan overrides the tenant's plan, but does
    /// not turn on what the host has turned off for the tenant.
    /// </summary>
    public const string HostDefault = $"(t.host_switches_off | {UserPlanned}a.plan), {Planned}))";

    /// <summary>For the account "a" of the tenant "t".</summary>
    public const string OfAccount = "(a.switches_off | (t.switches_off & (~a.switches_on)) "
        + $"| a.host_switches_off | ({HostDefault} & (~a.host_switches_on)))";

    /// <summary>The bit of JMAP, if it is off with IMAP for the account "a" of the tenant "t".</summary>
    public const string JmapWithImap =
        "(((((a.switches_off | (t.switches_off & (~a.switches_on))) & 1) * 512) & (~a.switches_on)) "
        + $"| ((((a.host_switches_off | ({HostDefault} & (~a.host_switches_on))) & 1) * 512) & (~a.host_switches_on)))";

    /// <summary>For the account "o", which may be removed.</summary>
    public const string OfOwner = "(o.switches_off | o.host_switches_off | coalesce((SELECT "
        + $"(t.switches_off & (~o.switches_on)) | ((t.host_switches_off | {UserPlanned}o.plan), {Planned})) "
        + "& (~o.host_switches_on)) FROM tenant t WHERE t.id = abs(o.tenant)), 0))";

    /// <summary>For the plan of the tenant "t", without the host's exceptions.</summary>
    public const string Planned = $"({OfPlan} & (~t.host_switches_on))";

    private const string UserPlanned =
        $"coalesce((SELECT up.switches_off | ({Planned} & (~up.switches_on)) FROM service_plan up WHERE up.name = ";

    public static string Of(string alias) => OfOwner.Replace("o.", $"{alias}.", StringComparison.Ordinal);
}
