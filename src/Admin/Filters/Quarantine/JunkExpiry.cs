using MailCluster.Actors.Jobs;
using MailCluster.Actors.JunkControl;
using MailCluster.Intake.JunkControl;
using MailCluster.Storage.Stores.Filters;

namespace MailCluster.Admin.Filters.Quarantine;

/// <summary>
/// Deletes expired mail from the quarantine, and expired junk from the queue. While neither is in use, its jobs wait
/// for a change of the settings.
/// </summary>
internal sealed class JunkExpiry(
    QuarantineStore store, QuarantineRows rows, QuarantineSize size, HeldJunkOptions options, PolicyMetrics metrics,
    TimeProvider time, ILogger<JunkExpiry> log)
{
    private const int BatchRows = 200;

    private static readonly TimeSpan s_afterStart = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_intervalMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_intervalMax = TimeSpan.FromMinutes(1);

    public Job[] CreateJobs() =>
    [
        new("junk-expiry", JobScope.Cluster, Job.IdleInterval, (_, stop) => ExpireAsync(stop))
        {
            FirstDelay = s_afterStart, Trigger = JobTrigger.Settings, WakeDelay = s_intervalMin,
        },
        new("quarantine-size", JobScope.Node, Job.IdleInterval, (_, stop) => RecountAsync(stop))
        {
            Trigger = JobTrigger.Settings,
        },
    ];

    private async Task<JobStep> ExpireAsync(CancellationToken cancellationToken) =>
        await ExpireQuarantineAsync(cancellationToken) | await ExpireHeldAsync(cancellationToken)
            ? JobStep.More()
            : await RecountAsync(cancellationToken);

    /// <summary>Reads the size of the quarantine, and returns how soon something may expire.</summary>
    private async Task<JobStep> RecountAsync(CancellationToken cancellationToken)
    {
        await rows.RecountAsync(cancellationToken);
        var keepFor = await store.FindShortestKeepForAsync(cancellationToken);
        TimeSpan[] limits = [keepFor ?? s_intervalMax, options.Lifetime, s_intervalMax];
        return keepFor is null && size.Rows == 0 && options.Lifetime == TimeSpan.Zero
            ? JobStep.Done
            : JobStep.DoneFor(limits.Where(static limit => limit >= s_intervalMin).Min());
    }

    /// <returns>True if there may be more.</returns>
    private async Task<bool> ExpireQuarantineAsync(CancellationToken cancellationToken)
    {
        if (await store.CountAsync(cancellationToken) == 0)
        {
            return false;
        }

        var now = time.GetUtcNow();
        var expired = await store.ListExpiredAsync(now, BatchRows, cancellationToken);
        if (!expired.IsEmpty && await store.PostponeLockedAsync(expired, now, cancellationToken) > 0)
        {
            return true;
        }

        if (expired.IsEmpty || !await rows.ExpireAsync(expired, "expired in the quarantine"))
        {
            return await store.DeleteOrphansAsync(now, cancellationToken) > 0;
        }

        await store.DeleteAsync(expired, cancellationToken);
        metrics.Quarantine("expired", expired.Length);
        PolicyLog.JunkExpired(log, expired.Length, "quarantine");
        return true;
    }

    /// <returns>True if there may be more.</returns>
    private async Task<bool> ExpireHeldAsync(CancellationToken cancellationToken)
    {
        var before = time.GetUtcNow() - options.Lifetime;
        if (options.Lifetime == TimeSpan.Zero
            || await store.ListHeldJunkAsync(before, BatchRows, cancellationToken) is not { IsEmpty: false } expired
            || !await rows.ExpireAsync(expired, "held junk expired in the queue"))
        {
            return false;
        }

        metrics.HeldJunkExpired(expired.Length);
        PolicyLog.JunkExpired(log, expired.Length, "queue");
        return true;
    }
}
