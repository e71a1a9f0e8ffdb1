using MailCluster.Actors.Delivery;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Storage;

namespace MailCluster.Actors.Outbound;

/// <summary>
/// Decides when a sender is told that a message is delayed, and plans that DSN. Each row gets at most one.
/// <see cref="FailedRows"/> and <see cref="LateRows"/> commit the plan.
/// </summary>
internal sealed class DelayNotices(
    SenderReports reports, IOutboundStore store, IRemoteTransport transport, OutboundOptions options)
{
    private const int CopiesMax = 1000;

    public bool IsDue(SpoolRow row, DateTimeOffset now) =>
        options.DelayNotice > TimeSpan.Zero
        && now - row.Queued >= options.DelayNotice
        && (row.Remote!.Marks & SpoolMarks.DelayTold) == 0;

    /// <summary>Returns the deferred copies of one transfer whose notification is due.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<List<ReportedCopy>> SelectDueAsync(List<ReportedCopy> deferred, DateTimeOffset now)
    {
        var due = deferred.FindAll(copy => IsDue(copy.Row, now));
        if (due.Count > 0 && transport.HasOwnRoute(due[0].Row.Remote!.Queue))
        {
            // The domain may have entered backoff during the transfer and already sent the delay notifications.
            var stored = await store.ListCopiesAsync(due[0].Row.Body, CopiesMax, CancellationToken.None);
            due.RemoveAll(copy => stored.Any(row => row.Id == copy.Row.Id && !IsDue(row, now)));
        }

        return due;
    }

    /// <summary>Plans the DSN, the marks that prevent a second one, and the webhook events.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<SpoolPlan> PlanAsync(List<ReportedCopy> copies)
    {
        var events = await reports.EventsAsync(EventKinds.MailDeferred, copies);
        var report = await reports.WriteAsync(ReportedAction.Delayed, copies);
        var marks = copies.Select(static copy => new StoreOperation.MarkSpooled(copy.Row.Id, SpoolMarks.DelayTold));
        return report with { Extra = [.. report.Extra, .. marks, .. events] };
    }
}
