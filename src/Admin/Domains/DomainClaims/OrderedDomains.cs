using MailCluster.Actors.Jobs;
using MailCluster.Admin.Operations;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Admin.Domains.DomainClaims;

/// <summary>Activates the domains that the host has ordered with a proof, once their record is published.</summary>
/// <param name="services">Provides the operations, which are created for the first such domain.</param>
internal sealed class OrderedDomains(DomainClaimStore claims, IServiceProvider services, TimeProvider time)
{
    private const int BatchRows = 20;

    /// <summary>The pause between two lookups is the age of the order divided by this number.</summary>
    private const int AgePerPause = 20;

    private static readonly TimeSpan s_interval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan s_pauseMin = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan s_pauseMax = TimeSpan.FromHours(1);

    public Job CreateJob() => new("domain-proofs", JobScope.Cluster, s_interval, (_, stop) => RunBatchAsync(stop))
    {
        FirstDelay = s_interval,
    };

    private async Task<JobStep> RunBatchAsync(CancellationToken cancel)
    {
        var due = await claims.ListDueAsync(BatchRows, cancel);
        await Task.WhenAll(due.Select(claim => CheckAsync(claim, cancel)));
        return JobStep.MoreIf(due.Length == BatchRows);
    }

    private async Task CheckAsync(DomainClaim claim, CancellationToken cancel)
    {
        var now = time.GetUtcNow();
        var pause = Math.Clamp((now - claim.Created).Ticks / AgePerPause, s_pauseMin.Ticks, s_pauseMax.Ticks);
        await claims.ScheduleAsync(claim, now.AddTicks(pause), cancel);
        _ = await services.GetRequiredService<DomainClaimOperations>()
            .VerifyAsync(Caller.Job("domain proof"), claim.Name, claim.TenantName, cancel);
    }
}
