using MailCluster.Actors.Jobs;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Admin.Access.Audit;

/// <summary>The retention limits of the audit log.</summary>
internal sealed record AuditLimits(TimeSpan KeepFor, int PerTenantMax)
{
    public static AuditLimits Default { get; } = new(TimeSpan.FromDays(400), 1_000_000);
}

internal static class AuditRetention
{
    public static Job CreateJob(AuditLog log, AuditLimits limits) => new(
        "audit-retention", JobScope.Cluster, TimeSpan.FromHours(6),
        (position, stop) => log.TrimBatchAsync(limits.KeepFor, limits.PerTenantMax, position, stop))
    {
        FirstDelay = TimeSpan.FromMinutes(10),
    };
}
