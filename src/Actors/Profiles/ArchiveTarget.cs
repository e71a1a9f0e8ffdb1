using MailCluster.Shared;

namespace MailCluster.Actors.Profiles;

/// <summary>Where a tenant's archive copies go.</summary>
/// <param name="IsRemote">False for a user of the tenant. Copies then stay here even if the domain is removed.</param>
/// <param name="Domain">A domain of the tenant, in whose name the copies are forwarded.</param>
internal sealed record ArchiveTarget(TenantId Tenant, string Address, bool IsRemote, string Domain = "");
