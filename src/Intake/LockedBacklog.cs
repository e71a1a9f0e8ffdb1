using System.Diagnostics.Metrics;
using MailCluster.Actors.Jobs;
using MailCluster.Shared;
using MailCluster.Shared.Smtp;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Intake;

/// <summary>
/// Bounds the queued mail of a locked tenant, which neither expires nor counts against a quota. It is counted once a
/// minute, so that RCPT needs no query.
/// </summary>
internal sealed class LockedBacklog
{
    private const long CopiesMax = 10_000;
    private const long OctetsMax = 1L << 30;

    private static readonly TimeSpan s_interval = TimeSpan.FromMinutes(1);

    private readonly LockedQueueStore _store;
    private volatile Counts _counts = new(0, 0, []);

    public LockedBacklog(LockedQueueStore store, IMeterFactory meters)
    {
        _store = store;
        var meter = meters.Create("MailCluster");
        meter.CreateObservableGauge(
            "mailcluster.locked.tenants", () => _counts.Tenants, "{tenant}", "Tenants that the host has locked.");
        meter.CreateObservableGauge(
            "mailcluster.locked.copies", () => _counts.Copies, "{message}", "Queued copies of locked tenants.");
        meter.CreateObservableGauge(
            "mailcluster.locked.full_tenants", () => _counts.Full.Count, "{tenant}",
            "Locked tenants whose queue is full.");
    }

    public Job CreateJob() =>
        new("locked-mail", JobScope.Node, s_interval, (_, stop) => CountAsync(stop)) { FirstDelay = s_interval };

    /// <summary>Users' own mail always has room, so that they can send as soon as the lock is lifted.</summary>
    public bool HasRoom(RecipientVerdict.Local recipient)
    {
        foreach (var target in recipient.Elsewhere)
        {
            // The quota limits the forwards of a mailbox that keeps a copy.
            var isUnlimited = (target.IsRelayed || target.ForwardedBy is not null) && !target.Route.HasCopy;
            if (isUnlimited && _counts.Full.Contains(target.Queue.Tenant))
            {
                return false;
            }
        }

        return true;
    }

    private async Task<JobStep> CountAsync(CancellationToken cancellationToken)
    {
        var (tenants, backlogs) = await _store.CountAsync(cancellationToken);
        _counts = new(
            tenants, backlogs.Sum(static one => one.Copies),
            [.. from one in backlogs where one.Copies >= CopiesMax || one.Octets >= OctetsMax select one.Tenant]);
        return JobStep.Done;
    }

    private sealed record Counts(long Tenants, long Copies, HashSet<TenantId> Full);
}
