using System.Collections.Immutable;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Scheduling;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Tracing;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Delivery;

/// <summary>
/// Delivers spool rows to their mailbox. For each row, the mailbox actor commits one write batch that adds the message
/// and removes the row atomically (invariant I2). The rows that fail in one pass are recorded together in one write
/// batch. Only the owning node can commit it, so a node that has lost the shard cannot defer anything.
/// </summary>
internal sealed class SpoolSender(
    MailboxRegion region,
    ISpoolStore store,
    SpoolNotifications notifications,
    SpoolOptions options,
    TimeProvider time,
    SpoolMetrics metrics,
    MailTrace? trace,
    SenderReports? reports,
    Spool spool,
    ILogger log)
{
    public const string Removed = "the mailbox was removed";

    private const string Silent = "the mailbox did not answer in time";
    private const string Refused = "the mailbox could not take the message";
    private static readonly RemoteReply Delivered = new(0, "2.0.0", "Delivered to the mailbox");

    private DeliveryFeatures? Features => spool.Features;

    public Task PreloadAsync(IEnumerable<MailboxId> mailboxes) => region.Dependencies.Preloaded.ReadAsync(mailboxes);

    /// <param name="works">
    /// True if the mailbox has just accepted messages. Rows that are still in backoff are then delivered too.
    /// </param>
    /// <exception cref="StoreUnavailableException">The rows cannot be read.</exception>
    public async Task<SpoolProtocol.Visited> VisitAsync(MailboxId mailbox, bool works, Task preloading)
    {
        var shard = ShardId.Of(mailbox);
        var owner = region.Owners.Find(shard);
        if (owner.Kind != HomeKind.Here)
        {
            return OwnedByOtherNode(mailbox);
        }

        var guard = new ShardEpoch(shard, owner.Epoch);
        var until = works ? DateTimeOffset.MaxValue : time.GetUtcNow();
        var rows = await store.ListDueAsync(mailbox, until, options.VisitRowsMax, CancellationToken.None);
        rows = Features is null ? rows : rows.RemoveAll(Features.Forwards.IsWaiting);
        await preloading;
        if (rows.IsEmpty)
        {
            await ReportRemovedAsync(mailbox);
            return new(mailbox, VisitEnd.Empty, TimeSpan.Zero);
        }

        try
        {
            var since = time.GetTimestamp();
            var prepared = await region.PrepareAsync(mailbox, options.VisitDeadline);
            if (prepared.Readiness == MailboxReadiness.Gone)
            {
                await ReleaseForwardsAsync(rows, guard);
                return await ParkAsync(mailbox, rows, guard);
            }

            var isHeld = Features is not null && await Features.Held.ContainsAsync(mailbox);
            if (Features is not null && (isHeld || rows.Any(HasWaitedForMove))
                && await Features.Rerouting.ToRelayHostAsync(rows, guard, spool))
            {
                return new(mailbox, VisitEnd.More, TimeSpan.Zero);
            }

            if (isHeld)
            {
                return await HoldAsync(mailbox, rows, guard);
            }

            await ReleaseForwardsAsync(rows, guard);
            return await CarryAsync(mailbox, rows, options.VisitDeadline - time.GetElapsedTime(since), works, guard);
        }
        catch (AskFailedException failure)
        {
            return failure.Why is AskFailure.Stopped or AskFailure.NotHere or AskFailure.Interrupted
                ? OwnedByOtherNode(mailbox)
                : await DeferAsync(mailbox, rows, Text(failure.Why), guard);
        }
    }

    public static TraceEvent EventOf(SpoolRow row, TraceKind kind, string reason) => new(
        default, kind, row.Body, row.Mailbox, row.Octets, "", row.Envelope.Sender,
        row.Remote?.ForwardedBy ?? row.Envelope.Recipient, row.Envelope.AuthenticatedUser ?? "",
        ReasonOf(row, reason));

    /// <summary>Adds an event for each envelope recipient of the row.</summary>
    public static void Trace(MailTrace? trace, SpoolRow row, TraceKind kind, string reason, string source = "")
    {
        foreach (var each in row.ForEachRecipient())
        {
            trace?.Add(EventOf(each, kind, reason) with { Source = source });

            // Incoming mail for a relay host is not the tenant's own.
            if (kind == TraceKind.Sent && each.Remote is { } remote && (remote.Marks & SpoolMarks.Relayed) == 0)
            {
                trace?.Sent?.Count(remote.Queue.Tenant);
            }
        }
    }

    public void ReadFailed(Exception failure) => DeliveryLog.SpoolNotRead(log, failure);

    /// <summary>
    /// Records once why the rows wait, and gives up those that are too old. The others stay due, so that they are
    /// delivered as soon as the move ends.
    /// </summary>
    private async Task<SpoolProtocol.Visited> HoldAsync(
        MailboxId mailbox, ImmutableArray<SpoolRow> rows, ShardEpoch guard)
    {
        var now = time.GetUtcNow();
        var noted = rows.RemoveAll(
            row => row.LastError == HeldMailboxes.Reason && !IsOver(row, HeldMailboxes.Reason, now));
        if (!noted.IsEmpty)
        {
            return await DeferAsync(mailbox, noted, HeldMailboxes.Reason, guard);
        }

        if (rows.Length == options.VisitRowsMax && rows.All(Rerouting.StaysHere))
        {
            // These rows go to the back, or else the ones behind them would be neither routed again nor bounced.
            await NoteAsync(
                [.. rows.Select(row => new StoreOperation.DeferSpooled(row.Id, row.Attempts, now, row.LastError))],
                guard);
        }

        return new(mailbox, VisitEnd.Failed, options.SweepInterval);
    }

    private ValueTask ReleaseForwardsAsync(ImmutableArray<SpoolRow> rows, ShardEpoch guard) =>
        Features?.Rerouting.ReleaseForwardsAsync(rows, guard, spool) ?? default;

    private static bool HasWaitedForMove(SpoolRow row) =>
        row.LastError == HeldMailboxes.Reason || WaitingForwards.IsMarked(row);

    private static string ReasonOf(SpoolRow row, string reason)
    {
        if (row.Remote is { FollowsMx: true, IsQuarantined: false })
        {
            reason = TraceRouting.Reason(reason);
        }

        return row.Remote?.ForwardedBy is null ? reason : TraceForwarding.Reason(row.Envelope.Recipient, reason);
    }

    private bool IsOver(SpoolRow row, string error, DateTimeOffset now) =>
        now - row.Queued >= options.Lifetime && !(error == HeldMailboxes.Reason && Rerouting.StaysHere(row));

    /// <summary>Returns the result for a mailbox that another node owns and delivers to.</summary>
    private SpoolProtocol.Visited OwnedByOtherNode(MailboxId mailbox) =>
        new(mailbox, VisitEnd.Failed, options.SweepInterval);

    /// <summary>
    /// Notifies other nodes about rows that were delivered before this node learned that they wait for them.
    /// </summary>
    private async ValueTask ReportRemovedAsync(MailboxId mailbox)
    {
        foreach (var row in notifications.RemotelyAwaitedRows(mailbox))
        {
            if (await store.FindAsync(row, CancellationToken.None) is null)
            {
                notifications.Ended(mailbox, [row]);
            }
        }
    }

    private static string Text(AskFailure why) => why switch
    {
        AskFailure.DeadlinePassed => Silent,
        AskFailure.MailboxFull => "too many requests are queued for the mailbox",
        _ => "the mailbox could not be loaded",
    };

    private async Task<SpoolProtocol.Visited> CarryAsync(
        MailboxId mailbox, ImmutableArray<SpoolRow> rows, TimeSpan timeout, bool works, ShardEpoch guard)
    {
        var filtered = Features is null ? null : await Features.SpooledFilters.FindAsync(mailbox);
        var failed = filtered is not null || (Features is not null && rows.Any(SpooledInvitations.Concerns))
            ? await DeliverEachAsync(filtered, rows, guard) : await DeliverAsync(rows, timeout);
        if (failed.Exists(static each => each.End.HasMoved))
        {
            return OwnedByOtherNode(mailbox);
        }

        if (failed.Count > 0)
        {
            // A failing store cannot record the attempt either, and the mailbox is not at fault.
            return failed.Exists(static each => each.End.Outcome != CommitOutcome.Refused)
                ? new(mailbox, VisitEnd.Failed, options.MinBackoff)
                : await DeferAsync(
                    mailbox, [.. failed.Select(static each => each.Row)],
                    failed.Exists(static each => each.End.IsLate) ? Silent : Refused, guard);
        }

        var isLast = works && rows.Length < options.VisitRowsMax;
        return new(mailbox, isLast ? VisitEnd.Empty : VisitEnd.More, TimeSpan.Zero);
    }

    /// <summary>Delivers all rows at once, and returns those that failed.</summary>
    private async ValueTask<List<(SpoolRow Row, RowEnd End)>> DeliverAsync(
        ImmutableArray<SpoolRow> rows, TimeSpan timeout)
    {
        var (deliveries, copies) = (new Deliver[rows.Length], await CopyAsync(rows));
        for (var i = 0; i < deliveries.Length; i++)
        {
            deliveries[i] = new(
                region, [rows[i].Mailbox], new StoreOperation.TakeSpooled(rows[i].Id), copies[i].Message,
                copies[i].More);
            deliveries[i].Begin();
        }

        var isLate = false;
        using var deadline = time.CreateTimer(
            _ =>
            {
                foreach (var delivery in deliveries)
                {
                    isLate |= delivery.TryGiveUp();
                }
            },
            null,
            timeout < TimeSpan.Zero ? TimeSpan.Zero : timeout,
            Timeout.InfiniteTimeSpan);
        var failed = new List<(SpoolRow Row, RowEnd End)>();
        for (var i = 0; i < deliveries.Length; i++)
        {
            var outcome = await deliveries[i].Unit.Completion;
            if (outcome == CommitOutcome.Committed)
            {
                await EndedAsync(rows[i], new(outcome));
            }
            else
            {
                failed.Add((rows[i], new(outcome, deliveries[i].HasMoved)));
            }
        }

        return failed.ConvertAll(each => (each.Row, each.End with { IsLate = isLate }));
    }

    /// <summary>Delivers the rows one by one, through scripts and calendars, and returns those that failed.</summary>
    private async ValueTask<List<(SpoolRow Row, RowEnd End)>> DeliverEachAsync(
        FilteredMailbox? mailbox, ImmutableArray<SpoolRow> rows, ShardEpoch guard)
    {
        var (failed, timeout) = (new List<(SpoolRow Row, RowEnd End)>(), options.VisitDeadline);
        foreach (var row in rows)
        {
            // After a failure that does not depend on the message, the other rows would fail too.
            var end = failed is [.., (_, { IsAboutMessage: false } last)] ? last
                : row.IsArchiveCopy || row.Envelope.Origin?.Kind == Shared.Sending.OriginKind.Account
                    ? await DeliverUnfilteredAsync(row)
                : mailbox is null || SpooledInvitations.IsCalendarOnly(row)
                    ? await Features!.Invitations.DeliverAsync(row, (await CopyAsync([row]))[0], guard, timeout)
                    : await Features!.SpooledFilters.DeliverAsync(mailbox, row, New(row), guard, timeout);
            if (end.Outcome != CommitOutcome.Committed)
            {
                failed.Add((row, end));
            }
            else if (!row.IsArchiveCopy)
            {
                spool.Committed(end.Added);
                await EndedAsync(row, end);
            }
        }

        return failed;
    }

    /// <summary>Delivers one row without scripts. If that succeeds, the row has also been reported as ended.</summary>
    private async ValueTask<RowEnd> DeliverUnfilteredAsync(SpoolRow row) =>
        await DeliverAsync([row], options.VisitDeadline) is [var failure] ? failure.End : new(CommitOutcome.Committed);

    /// <summary>Returns each row's message with its delivery fields, and the operations that store those.</summary>
    private async ValueTask<(MailboxCommand.Deliver Message, StoreOperation[] More)[]> CopyAsync(
        ImmutableArray<SpoolRow> rows)
    {
        var copies = rows.Select(static row => (Message: New(row), More: Array.Empty<StoreOperation>())).ToArray();
        if (Features is not null && !SpooledInvitations.IsCalendarOnly(rows[0])
            && await Features.Copies.FindAddressAsync(rows[0].Mailbox) is { } address)
        {
            var beginnings = await Features.Copies.ReadBeginningsAsync(rows);
            for (var i = 0; i < copies.Length; i++)
            {
                var (message, insert) = Features.Copies.Copy(
                    copies[i].Message, beginnings[i].Span, DeliveryFields.Of(address, rows[i].Envelope.Recipient));
                copies[i] = (message, [insert]);
            }
        }

        for (var i = 0; i < copies.Length && Features is not null; i++)
        {
            if (rows[i].IsSentCopy)
            {
                // Sent mail was not delivered to this mailbox, so it gets no delivery fields.
                copies[i] = (await Features.Sent.FileAsync(rows[i].Mailbox, New(rows[i])), []);
            }
        }

        return copies;
    }

    private async ValueTask EndedAsync(SpoolRow row, RowEnd end)
    {
        notifications.Ended(row.Mailbox, [row.Id]);
        metrics.Attempted(SpoolVerdict.Delivered);
        var recipients = row.ForEachRecipient();
        for (var i = 0; i < recipients.Length && !SpooledInvitations.IsCalendarOnly(row); i++)
        {
            var report = end.Reports?[i];
            var kind = report?.Kind ?? TraceKind.Delivered;
            var reason = report?.Reason is { Length: > 0 } filtered
                ? end.Reason.Length == 0 ? filtered : $"{filtered}; {end.Reason}" : end.Reason;
            trace?.Add(EventOf(recipients[i], kind, row.IsSentCopy ? SentCopies.Reason : reason));
            if (recipients[i].Envelope.Wishes.WantsSuccess && kind != TraceKind.Returned)
            {
                await SendDsnAsync(ReportedAction.Delivered, recipients[i], Delivered);
            }
        }
    }

    private static MailboxCommand.Deliver New(SpoolRow row) => new(
        row.Body,
        row.Octets,
        row.WireOctets,
        // Nodes of the previous version recorded the binary trait only in the envelope.
        (row.Traits & ~(SpooledInvitations.Traits | MessageTraits.ArchiveCopy | MessageTraits.SentCopy
            | MessageTraits.RequiresTls | WaitingForwards.Awaited))
            | (row.Envelope.Body == SmtpBodyKind.BinaryMime ? MessageTraits.Binary : MessageTraits.None));

    private async Task<SpoolProtocol.Visited> DeferAsync(
        MailboxId mailbox, ImmutableArray<SpoolRow> rows, string error, ShardEpoch guard)
    {
        var now = time.GetUtcNow();
        var soonest = options.MaxBackoff;
        var notes = new StoreOperation[rows.Length];
        for (var i = 0; i < notes.Length; i++)
        {
            var row = rows[i];
            var backoff = options.BackoffAfter(row.Attempts + 1);
            var isOver = IsOver(row, error, now);
            notes[i] = new StoreOperation.DeferSpooled(row.Id, row.Attempts + 1, isOver ? null : now + backoff, error);
            soonest = backoff < soonest ? backoff : soonest;
            if (isOver)
            {
                Parked(row, error);
                await SendDsnAsync(ReportedAction.Failed, row, new RemoteReply(0, "4.4.7", $"Given up: {error}"));
            }
            else
            {
                metrics.Attempted(SpoolVerdict.Deferred);
                Trace(trace, row, TraceKind.Waiting, error);
            }
        }

        DeliveryLog.Deferred(log, mailbox.Value, rows.Length, error);
        await NoteAsync(notes, guard);
        return new(mailbox, VisitEnd.Failed, soonest);
    }

    /// <summary>
    /// Gives up the rows of a deleted mailbox. Mailbox ids are never reused, so a retry cannot succeed.
    /// </summary>
    private async Task<SpoolProtocol.Visited> ParkAsync(
        MailboxId mailbox, ImmutableArray<SpoolRow> rows, ShardEpoch guard)
    {
        var outcome = await NoteAsync(
            [.. rows.Select(row => new StoreOperation.DeferSpooled(row.Id, row.Attempts + 1, null, Removed))], guard);
        if (outcome != CommitOutcome.Committed)
        {
            return new(mailbox, VisitEnd.Failed, options.SweepInterval);
        }

        foreach (var row in rows)
        {
            Parked(row, Removed);
            await SendDsnAsync(ReportedAction.Failed, row, new RemoteReply(0, "5.1.1", $"Given up: {Removed}"));
        }

        return new(mailbox, VisitEnd.More, TimeSpan.Zero);
    }

    private async ValueTask SendDsnAsync(ReportedAction action, SpoolRow row, RemoteReply reply) =>
        await spool.AcceptAsync(reports is null ? SpoolPlan.None : await reports.WriteAsync(
            action, [.. row.ForEachRecipient().Select(each => new ReportedCopy(each, "", reply))]));

    private void Parked(SpoolRow row, string error)
    {
        notifications.Ended(row.Mailbox, [row.Id]);
        metrics.Attempted(SpoolVerdict.Parked);
        Trace(trace, row, TraceKind.Returned, $"given up: {error}");
        DeliveryLog.Parked(log, row.Id.Value, row.Mailbox.Value, error);
    }

    /// <summary>
    /// Records failed attempts. If this write fails, the rows stay due, and the sweep interval limits how often they
    /// are retried.
    /// </summary>
    private Task<CommitOutcome> NoteAsync(StoreOperation[] notes, ShardEpoch guard)
    {
        var unit = new CommitUnit(1);
        if (guard.Epoch != 0)
        {
            unit.Guard(guard);
        }

        unit.Contribute(region.Committer, null, notes);
        return unit.Completion;
    }
}
