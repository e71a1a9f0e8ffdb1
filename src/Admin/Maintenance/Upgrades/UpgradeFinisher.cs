using MailCluster.Actors;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Jobs;
using MailCluster.Admin.Operations;
using MailCluster.Storage.Upgrades;

namespace MailCluster.Admin.Maintenance.Upgrades;

/// <summary>Finishes the upgrade, on request or after its running time.</summary>
internal sealed partial class UpgradeFinisher(
    UpgradeStore store, UpgradeGate gate, UpgradeSettings settings, TimeProvider time, ILogger<UpgradeFinisher> log)
{
    private static readonly TimeSpan CountInterval = TimeSpan.FromMinutes(1);

    /// <summary>Every node runs the job, because it also opens the node's gate.</summary>
    public Job CreateJob() => new("upgrade-finish", JobScope.Node, Job.IdleInterval, (_, stop) => StepAsync(stop))
    {
        Trigger = JobTrigger.Settings,
        IsThrottled = true,
    };

    private async Task<JobStep> StepAsync(CancellationToken cancellationToken)
    {
        if (await gate.IsOpenAsync(cancellationToken))
        {
            return JobStep.Done;
        }

        var state = await store.CountAsync(time.GetUtcNow(), cancellationToken);
        if (settings.FinishAfter > TimeSpan.Zero && state.Running >= settings.FinishAfter)
        {
            _ = await TryFinishAsync(Caller.Job("upgrade-finish"), settings.FinishAfter, cancellationToken);
        }

        return JobStep.DoneFor(CountInterval);
    }

    /// <inheritdoc cref="UpgradeStore.FinishAsync(TimeSpan, CancellationToken)"/>
    public async Task<UpgradeState> TryFinishAsync(
        Caller caller, TimeSpan runningMin, CancellationToken cancellationToken)
    {
        if (await gate.IsOpenAsync(cancellationToken))
        {
            return UpgradeState.Finished;
        }

        using var audit = caller.Audit("upgrade.finish", null, "host")
            .Set("version", Release.Previous.Name, ProgramVersion.Short);
        var state = await store.FinishAsync(runningMin, cancellationToken);
        if (await gate.IsOpenAsync(cancellationToken))
        {
            LogFinished(log, ProgramVersion.Short, Release.Previous.Name);
        }

        return state;
    }

    [LoggerMessage(
        6100, LogLevel.Information, "The upgrade to {Version} is finished. Version {Previous} can no longer start.")]
    private static partial void LogFinished(ILogger log, string version, string previous);
}
