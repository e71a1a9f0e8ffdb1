using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Mailboxes;
using MailCluster.Storage.Sweeps;
using Xunit;

namespace MailCluster.Actors.Tests;

/// <summary>Runs jobs to their end, without the runner's pauses.</summary>
internal static class JobPasses
{
    public static async Task FinishAsync(JobBatch batch, CancellationToken token)
    {
        for (var (step, count) = (JobStep.More(), 0); step.IsMore; count++)
        {
            Assert.InRange(count, 0, 10_000);
            step = await batch(step.Position, token);
        }
    }

    /// <returns>The number of deleted bodies.</returns>
    public static async Task<int> SweepAsync(this StoreSweeper sweeper, CancellationToken token)
    {
        var before = sweeper.DeletedBodies;
        foreach (var job in sweeper.Jobs)
        {
            await FinishAsync(job.Batch, token);
        }

        return (int)(sweeper.DeletedBodies - before);
    }

    public static Task SweepAsync(this TextIndexPurge purge, CancellationToken token) =>
        FinishAsync(purge.SweepBatchAsync, token);

    public static Task TrimAsync(this AuditLog log, TimeSpan keepFor, int perTenantMax, CancellationToken token) =>
        FinishAsync((position, stop) => log.TrimBatchAsync(keepFor, perTenantMax, position, stop), token);

    /// <summary>Moves and deletes what is due. Returns true if a job failed or a body is still waiting.</summary>
    public static async Task<bool> MaintainAsync(this BodyStorage storage, CancellationToken token)
    {
        var hasFailed = false;
        foreach (var job in storage.CreateJobs().Where(job => job is { Scope: JobScope.Cluster, IsPaused: false }))
        {
            try
            {
                await FinishAsync(job.Batch, token);
            }
            catch (StoreUnavailableException) when (storage.Bucket?.State.IsWritable == false)
            {
                hasFailed = true;
            }
        }

        return hasFailed || await storage.Unmoved.CountAsync(token) > 0;
    }
}
