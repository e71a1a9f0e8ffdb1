using System.ComponentModel;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Terms.Plans;

namespace MailCluster.Admin.Accounts.Tenants;

/// <summary>The limits that a tenant gets from its plan, or by default. They have the form of a request.</summary>
internal sealed record InheritedLimits(
    [property: Description("In bytes, or none; null if the tenant has its own limit")] string? TotalStorage,
    [property: Description("A number, or none; null if the tenant has its own limit")] string? MaxUsers,
    [property: Description("A number, or none; null if the tenant has its own limit")] string? MaxDomains)
{
    public static InheritedLimits Of(TenantState tenant) => new(
        TextOf(tenant.Terms.TotalOctets, tenant.Limits.Octets), TextOf(tenant.Terms.UsersMax, tenant.Limits.Users),
        TextOf(tenant.Terms.DomainsMax, tenant.Limits.Domains));

    private static string? TextOf(long? own, long? inForce) =>
        own is null ? PlanText.Text(inForce) ?? PlanText.None : null;
}
