using MailCluster.Actors.Jobs;
using MailCluster.Admin.Operations;
using MailCluster.Intake;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Terms.Lifecycle;

/// <summary>The background work for locks and terminations.</summary>
internal sealed class LifecycleJobs(
    TerminationStore terminations, HostLockStore locks, LockedQueue queue, LockedBacklog backlog, HeldForwards forwards)
{
    public Job[] Create() =>
    [
        new("terminated-tenants", JobScope.Cluster, TimeSpan.FromMinutes(1), (_, stop) => EraseAsync(stop))
        {
            FirstDelay = TimeSpan.FromMinutes(1),
            CanWait = true,
        },
        new("lifted-locks", JobScope.Cluster, TimeSpan.FromHours(6), async (_, stop) =>
            JobStep.MoreIf(await locks.ForgetBatchAsync(stop)))
        {
            FirstDelay = TimeSpan.FromMinutes(10),
        },
        backlog.CreateJob(),
        forwards.CreateJob(),
    ];

    private async Task<JobStep> EraseAsync(CancellationToken cancellationToken)
    {
        if (await terminations.BeginErasureAsync(cancellationToken) is not { } tenant)
        {
            return JobStep.Done;
        }

        // Without its domains, nothing would stop the queued mail, and their next owner's relay host could get it.
        if (!await queue.EraseBatchAsync(tenant, cancellationToken))
        {
            await terminations.EraseBatchAsync(tenant, Caller.Job("termination").Actor, cancellationToken);
        }

        if (await terminations.FindAsync(tenant, cancellationToken) is null)
        {
            // The tenant's bounces have waited in the host's queue while it was suspended (invariant I13).
            await queue.ResumeAsync(default, cancellationToken);
        }

        return JobStep.More();
    }
}
