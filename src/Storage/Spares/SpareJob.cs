using MailCluster.Actors.Cluster;
using MailCluster.Actors.Jobs;
using MailCluster.Storage.ObjectStorage;

namespace MailCluster.Storage.Spares;

/// <summary>Checks the spares that are due. Without the setting, it runs seldom and ends those that are left.</summary>
/// <param name="storage">It must have a bucket.</param>
internal sealed class SpareJob(BodyStorage storage, UpgradeGate gate)
{
    private const long SparesPerBatch = 64;

    private static readonly TimeSpan IntervalMax = TimeSpan.FromSeconds(10);

    private bool _hasAskedGate;

    private SpareStore Spares => storage.Bucket!.Spares;

    public Job Create()
    {
        var interval = Spares.Lag == TimeSpan.Zero ? Job.IdleInterval : IntervalMax;
        return new("object-spares", JobScope.Cluster, interval, (_, stop) => RunBatchAsync(stop))
        {
            CanWait = true,
            HasOutsideEffects = true,
            IsPaused = storage.Bucket!.Options.ReadOnly,
            LogFailure = failure => BodyLog.MaintenanceFailed(storage.Log, failure.Message),
        };
    }

    private async Task<JobStep> RunBatchAsync(CancellationToken cancellationToken)
    {
        await WarnOfUpgradeAsync(cancellationToken).ConfigureAwait(false);
        var due = await Spares.ListDueAsync(SparesPerBatch, cancellationToken).ConfigureAwait(false);
        foreach (var some in due.Chunk(BodyWalk.ParallelBodies))
        {
            storage.RequireWritableBucket();
            var checks = some.Select(spare => storage.SpareCheck!.RunAsync(spare, cancellationToken));
            await Task.WhenAll(checks).ConfigureAwait(false);
        }

        return JobStep.MoreIf(due.Length == SparesPerBatch);
    }

    /// <summary>The spares do the previous release no harm, but its nodes neither write nor read them.</summary>
    private async Task WarnOfUpgradeAsync(CancellationToken cancellationToken)
    {
        if (_hasAskedGate || Spares.Lag == TimeSpan.Zero)
        {
            return;
        }

        var refusal = await gate.FindRefusalAsync("The full protection of Store.Objects.CopyLag", cancellationToken)
            .ConfigureAwait(false);
        _hasAskedGate = true;
        if (refusal is not null)
        {
            SpareLog.Unfinished(storage.Log, refusal);
        }
    }
}
