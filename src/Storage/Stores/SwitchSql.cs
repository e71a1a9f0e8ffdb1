using MailCluster.Shared.Accounts;

namespace MailCluster.Storage.Stores;

/// <summary>
/// The bits of the switches that are off, for queries. A test compares them with <see cref="PartySwitches"/>.
/// </summary>
internal static class SwitchSql
{
    /// <summary>For the defaults of the tenant "t".</summary>
    public const string OfTenant = "(t.switches_off | t.host_switches_off)";

    /// <summary>For the account "a" of the tenant "t".</summary>
    public const string OfAccount = "(a.switches_off | (t.switches_off & (~a.switches_on)) "
        + "| a.host_switches_off | (t.host_switches_off & (~a.host_switches_on)))";

    /// <summary>For the account "o", which may be removed.</summary>
    public const string OfOwner = "(o.switches_off | o.host_switches_off | coalesce((SELECT "
        + "(v.switches_off & (~o.switches_on)) | (v.host_switches_off & (~o.host_switches_on)) "
        + "FROM tenant v WHERE v.id = abs(o.tenant)), 0))";

    public static string Of(string alias) => OfOwner.Replace("o.", $"{alias}.", StringComparison.Ordinal);
}
