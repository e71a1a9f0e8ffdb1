using MailCluster.Shared;

namespace MailCluster.Frontend.Admin;

/// <summary>The administrator on whose behalf an operation runs.</summary>
/// <param name="Tenant">The only tenant that the caller may manage, or null for the host's administrator.</param>
internal sealed record Caller(TenantId? Tenant)
{
    /// <summary>The holder of the admin token, who may do everything.</summary>
    public static Caller Host { get; } = new(Tenant: null);

    public bool IsHost => Tenant is null;

    public bool Manages(TenantId tenant) => IsHost || Tenant == tenant;
}
