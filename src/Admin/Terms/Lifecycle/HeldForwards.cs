using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Admin.Terms.Lifecycle;

/// <summary>
/// Delivers the forwards to hosted addresses that a lock has held back, on a host that sends no remote mail. On other
/// hosts, the outbound queue does that.
/// </summary>
internal sealed class HeldForwards(
    OutboundOptions outbound, HostedCopies hosted, SenderStatusCheck senders, ISpoolStore store, Spool spool)
{
    private const int BatchRows = 500;

    private static readonly TimeSpan s_interval = TimeSpan.FromMinutes(10);

    /// <summary>Finds the copies that lifting the lock has missed, or whose mailbox was full.</summary>
    public Job CreateJob() => new("held-forwards", JobScope.Cluster, s_interval, RunBatchAsync)
    {
        FirstDelay = s_interval,
    };

    /// <summary>A copy that its recipient refuses stays in the queue, like all outbound mail of such a host.</summary>
    public async Task DeliverAsync(ImmutableArray<SpoolRow> rows)
    {
        if (outbound.IsOn)
        {
            return;
        }

        foreach (var row in rows.Where(static row => row is { IsParked: false, Remote.ForwardedBy: not null }))
        {
            if (await hosted.DecideAsync(row) is { } reason && await senders.FindObstacleAsync(row) is null)
            {
                _ = await hosted.DeliverAsync(row, reason, default, spool.Committed);
            }
        }
    }

    private async Task<JobStep> RunBatchAsync(string position, CancellationToken cancel)
    {
        if (outbound.IsOn)
        {
            return JobStep.Done;
        }

        var after = new SpoolId(position.Length == 0 ? 0 : long.Parse(position, CultureInfo.InvariantCulture));
        var rows = await store.ListAsync(new SpoolFilter(), after, BatchRows, cancel);
        await DeliverAsync(rows);
        return rows.Length < BatchRows
            ? JobStep.Done : JobStep.More(rows[^1].Id.Value.ToString(CultureInfo.InvariantCulture));
    }
}
