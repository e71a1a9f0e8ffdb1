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
using MailCluster.Shared.Diagnosis.MessageTrace;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Tracing;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Delivery;

/// <summary>
/// Delivers spool rows to their mailbox, when <see cref="SpoolActor"/> starts a visit. For each row, the mailbox actor
/// commits one write batch that adds the message and removes the row atomically (invariant I2). The rows that fail in
/// one visit are recorded together in one write batch. Only the owning node can commit it, so a node that has lost the
/// shard cannot defer anything.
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

    /// <summary>These traits concern only the spool row, and are not stored with the delivered message.</summary>
    private const MessageTraits SpoolOnlyTraits = SpooledInvitations.Traits | MessageTraits.ArchiveCopy
        | MessageTraits.SentCopy | MessageTraits.RequiresTls | WaitingForwards.Awaited;

    private const string TimedOut = "the mailbox did not answer in time";
    private const string Refused = "the mailbox could not take the message";
    private static readonly RemoteReply Delivered = new(0, "2.0.0", "Delivered to the mailbox");

    private DeliveryFeatures? Features => spool.Features;

    public Task PreloadAsync(IEnumerable<MailboxId> mailboxes) => region.Dependencies.Preloaded.ReadAsync(mailboxes);

    /// <summary>Reads a few due rows of the mailbox, and delivers, defers or gives up each of them.</summary>
    /// <param name="preloading">The read that <see cref="PreloadAsync"/> has started for this mailbox.</param>
    /// <param name="hasJustDelivered">
    /// True if the mailbox has just accepted messages. Rows that are still in backoff are then delivered too.
    /// </param>
    /// <exception cref="StoreUnavailableException">The rows cannot be read.</exception>
    public async Task<SpoolProtocol.Visited> VisitAsync(MailboxId mailbox, bool hasJustDelivered, Task preloading)
    {
        var shard = ShardId.Of(mailbox);
        var owner = region.Owners.Find(shard);
        if (owner.Kind != HomeKind.Here)
        {
            return OwnedByOtherNode(mailbox);
        }

        var guard = new ShardEpoch(shard, owner.Epoch);
        var until = hasJustDelivered ? DateTimeOffset.MaxValue : time.GetUtcNow();
        var rows = await store.ListDueAsync(mailbox, until, options.VisitRowsMax, CancellationToken.None);
        if (Features is not null)
        {
            rows = rows.RemoveAll(Features.Forwards.IsWaiting);
        }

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

            // A mailbox is held while its user moves here from another server. If that server, the relay host, is to
            // get the user's mail now, the rows go there.
            var isHeld = Features is not null && await Features.Held.ContainsAsync(mailbox);
            if (Features is not null && (isHeld || rows.Any(HasWaitedForMove)))
            {
                var isRerouted = await Features.Rerouting.ToRelayHostAsync(rows, guard, spool);
                if (isRerouted)
                {
                    return new(mailbox, VisitEnd.More, TimeSpan.Zero);
                }
            }

            if (isHeld)
            {
                return await HoldAsync(mailbox, rows, guard);
            }

            await ReleaseForwardsAsync(rows, guard);
            var timeout = options.VisitDeadline - time.GetElapsedTime(since);
            return await DeliverOrDeferAsync(mailbox, rows, timeout, hasJustDelivered, guard);
        }
        catch (AskFailedException failure)
        {
            if (failure.Why is AskFailure.Stopped or AskFailure.NotHere or AskFailure.Interrupted)
            {
                return OwnedByOtherNode(mailbox);
            }

            return await DeferAsync(mailbox, rows, ErrorOf(failure.Why), guard);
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
    /// Handles the rows of a mailbox that takes no deliveries while it is moved. Records once why they wait, and gives
    /// up those that are too old. The others stay due, so that they are delivered as soon as the move ends.
    /// </summary>
    private async Task<SpoolProtocol.Visited> HoldAsync(
        MailboxId mailbox, ImmutableArray<SpoolRow> rows, ShardEpoch guard)
    {
        var now = time.GetUtcNow();
        var newOrExpired = rows.RemoveAll(
            row => row.LastError == HeldMailboxes.Reason && !IsExpired(row, HeldMailboxes.Reason, now));
        if (!newOrExpired.IsEmpty)
        {
            return await DeferAsync(mailbox, newOrExpired, HeldMailboxes.Reason, guard);
        }

        if (rows.Length == options.VisitRowsMax && rows.All(Rerouting.StaysHere))
        {
            // These rows go to the back, or else the ones behind them would be neither routed again nor bounced.
            await RecordAttemptsAsync(
                [.. rows.Select(row => new StoreOperation.DeferSpooled(row.Id, row.Attempts, now, row.LastError))],
                guard);
        }

        return new(mailbox, VisitEnd.Failed, options.SweepInterval);
    }

    /// <summary>Makes the forwarded copies due that wait for these rows; see <see cref="WaitingForwards"/>.</summary>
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

    private bool IsExpired(SpoolRow row, string error, DateTimeOffset now)
    {
        if (now - row.Queued < options.Lifetime)
        {
            return false;
        }

        var waitsWithoutLimit = error == HeldMailboxes.Reason && Rerouting.StaysHere(row);
        return !waitsWithoutLimit;
    }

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

    private static string ErrorOf(AskFailure why) => why switch
    {
        AskFailure.DeadlinePassed => TimedOut,
        AskFailure.MailboxFull => "too many requests are queued for the mailbox",
        _ => "the mailbox could not be loaded",
    };

    private async Task<SpoolProtocol.Visited> DeliverOrDeferAsync(
        MailboxId mailbox, ImmutableArray<SpoolRow> rows, TimeSpan timeout, bool hasJustDelivered, ShardEpoch guard)
    {
        FilteredMailbox? filtered = null;
        var needsEachRowAlone = false;
        if (Features is not null)
        {
            filtered = await Features.SpooledFilters.FindAsync(mailbox);
            needsEachRowAlone = filtered is not null || rows.Any(SpooledInvitations.Concerns);
        }

        List<FailedRow> failed;
        if (needsEachRowAlone)
        {
            failed = await DeliverEachAsync(filtered, rows, guard);
        }
        else
        {
            failed = await DeliverAllAsync(rows, timeout);
        }

        if (failed.Count == 0)
        {
            // Only a visit that has ignored the backoffs has seen all rows.
            var isLast = hasJustDelivered && rows.Length < options.VisitRowsMax;
            return new(mailbox, isLast ? VisitEnd.Empty : VisitEnd.More, TimeSpan.Zero);
        }

        if (failed.Exists(static each => each.End.HasMoved))
        {
            return OwnedByOtherNode(mailbox);
        }

        if (failed.Exists(static each => each.End.Outcome != CommitOutcome.Refused))
        {
            // A failing store cannot record the attempt either, and the mailbox is not at fault.
            return new(mailbox, VisitEnd.Failed, options.MinBackoff);
        }

        var error = failed.Exists(static each => each.End.IsLate) ? TimedOut : Refused;
        return await DeferAsync(mailbox, [.. failed.Select(static each => each.Row)], error, guard);
    }

    /// <summary>Delivers all rows at once, without scripts, and returns those that failed.</summary>
    private async ValueTask<List<FailedRow>> DeliverAllAsync(ImmutableArray<SpoolRow> rows, TimeSpan timeout)
    {
        var copies = await CopyAsync(rows);
        var deliveries = new Deliver[rows.Length];
        for (var i = 0; i < deliveries.Length; i++)
        {
            var takeRow = new StoreOperation.TakeSpooled(rows[i].Id);
            deliveries[i] = new(region, [rows[i].Mailbox], takeRow, copies[i].Message, copies[i].More);
            deliveries[i].Begin();
        }

        var isLate = false;
        using var deadline = time.CreateTimer(
            GiveUpAll, state: null, timeout < TimeSpan.Zero ? TimeSpan.Zero : timeout, Timeout.InfiniteTimeSpan);
        var failed = new List<FailedRow>();
        for (var i = 0; i < deliveries.Length; i++)
        {
            var outcome = await deliveries[i].Unit.Completion;
            if (outcome == CommitOutcome.Committed)
            {
                await EndedAsync(rows[i], new(outcome));
            }
            else
            {
                failed.Add(new(rows[i], new RowEnd(outcome, deliveries[i].HasMoved)));
            }
        }

        return failed.ConvertAll(each => each with { End = each.End with { IsLate = isLate } });

        void GiveUpAll(object? state)
        {
            foreach (var delivery in deliveries)
            {
                isLate |= delivery.TryGiveUp();
            }
        }
    }

    /// <summary>Delivers the rows one by one, through scripts and calendars, and returns those that failed.</summary>
    /// <param name="filtered">Null if no script applies to the mailbox.</param>
    private async ValueTask<List<FailedRow>> DeliverEachAsync(
        FilteredMailbox? filtered, ImmutableArray<SpoolRow> rows, ShardEpoch guard)
    {
        var failed = new List<FailedRow>();
        var timeout = options.VisitDeadline;
        foreach (var row in rows)
        {
            RowEnd end;
            var isUnfiltered = row.IsArchiveCopy || row.Envelope.Origin?.Kind == Shared.Sending.OriginKind.Account;
            if (failed.Count > 0 && !failed[^1].End.IsAboutMessage)
            {
                // After a failure that does not depend on the message, the other rows would fail too.
                end = failed[^1].End;
            }
            else if (isUnfiltered)
            {
                end = await DeliverUnfilteredAsync(row);
            }
            else if (filtered is null || SpooledInvitations.IsCalendarOnly(row))
            {
                var copies = await CopyAsync([row]);
                end = await Features!.Invitations.DeliverAsync(row, copies[0], guard, timeout);
            }
            else
            {
                end = await Features!.SpooledFilters.DeliverAsync(filtered, row, CommandOf(row), guard, timeout);
            }

            if (end.Outcome != CommitOutcome.Committed)
            {
                failed.Add(new(row, end));
            }
            else if (!isUnfiltered)
            {
                spool.Committed(end.Added);
                await EndedAsync(row, end);
            }
        }

        return failed;
    }

    /// <summary>Delivers one row without scripts. If that succeeds, the row has also been reported as ended.</summary>
    private async ValueTask<RowEnd> DeliverUnfilteredAsync(SpoolRow row)
    {
        var failed = await DeliverAllAsync([row], options.VisitDeadline);
        return failed is [var failure] ? failure.End : new(CommitOutcome.Committed);
    }

    /// <summary>Returns each row's message with its delivery fields, and the operations that store those.</summary>
    private async ValueTask<(MailboxCommand.Deliver Message, StoreOperation[] More)[]> CopyAsync(
        ImmutableArray<SpoolRow> rows)
    {
        var copies = rows.Select(static row => (Message: CommandOf(row), More: Array.Empty<StoreOperation>()))
            .ToArray();
        if (Features is null)
        {
            return copies;
        }

        string? address = null;
        if (!SpooledInvitations.IsCalendarOnly(rows[0]))
        {
            address = await Features.Copies.FindAddressAsync(rows[0].Mailbox);
        }

        if (address is not null)
        {
            var beginnings = await Features.Copies.ReadBeginningsAsync(rows);
            for (var i = 0; i < copies.Length; i++)
            {
                var fields = DeliveryFields.Of(address, rows[i].Envelope.Recipient);
                var (message, insert) = Features.Copies.Copy(copies[i].Message, beginnings[i].Span, fields);
                copies[i] = (message, [insert]);
            }
        }

        for (var i = 0; i < copies.Length; i++)
        {
            if (rows[i].IsSentCopy)
            {
                // Sent mail was not delivered to this mailbox, so it gets no delivery fields.
                var filed = await Features.Sent.FileAsync(rows[i].Mailbox, CommandOf(rows[i]));
                copies[i] = (filed, []);
            }
        }

        return copies;
    }

    /// <summary>Reports a delivered row to the waiting client, to the trace and, by a DSN, to its sender.</summary>
    private async ValueTask EndedAsync(SpoolRow row, RowEnd end)
    {
        notifications.Ended(row.Mailbox, [row.Id]);
        metrics.Attempted(SpoolVerdict.Delivered);
        if (SpooledInvitations.IsCalendarOnly(row))
        {
            return;
        }

        var recipients = row.ForEachRecipient();
        for (var i = 0; i < recipients.Length; i++)
        {
            var report = end.Reports?[i];
            var kind = report?.Kind ?? TraceKind.Delivered;
            var reason = row.IsSentCopy ? SentCopies.Reason : JoinReasons(report?.Reason, end.Reason);
            trace?.Add(EventOf(recipients[i], kind, reason));
            if (recipients[i].Envelope.Wishes.WantsSuccess && kind != TraceKind.Returned)
            {
                await SendDsnAsync(ReportedAction.Delivered, recipients[i], Delivered);
            }
        }
    }

    private static string JoinReasons(string? ofScript, string ofRow)
    {
        if (string.IsNullOrEmpty(ofScript))
        {
            return ofRow;
        }

        return ofRow.Length == 0 ? ofScript : $"{ofScript}; {ofRow}";
    }

    private static MailboxCommand.Deliver CommandOf(SpoolRow row)
    {
        var traits = row.Traits & ~SpoolOnlyTraits;
        if (row.Envelope.Body == SmtpBodyKind.BinaryMime)
        {
            // Nodes of the previous version recorded the binary trait only in the envelope.
            traits |= MessageTraits.Binary;
        }

        return new(row.Body, row.Octets, row.WireOctets, traits);
    }

    /// <summary>Records a failed attempt for each row, and gives up those that have outlived the spool.</summary>
    private async Task<SpoolProtocol.Visited> DeferAsync(
        MailboxId mailbox, ImmutableArray<SpoolRow> rows, string error, ShardEpoch guard)
    {
        var now = time.GetUtcNow();
        var soonest = options.MaxBackoff;
        var deferrals = new StoreOperation[rows.Length];
        for (var i = 0; i < deferrals.Length; i++)
        {
            var row = rows[i];
            var backoff = options.BackoffAfter(row.Attempts + 1);
            var isExpired = IsExpired(row, error, now);
            DateTimeOffset? nextAttempt = isExpired ? null : now + backoff;
            deferrals[i] = new StoreOperation.DeferSpooled(row.Id, row.Attempts + 1, nextAttempt, error);
            soonest = backoff < soonest ? backoff : soonest;
            if (isExpired)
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
        await RecordAttemptsAsync(deferrals, guard);
        return new(mailbox, VisitEnd.Failed, soonest);
    }

    /// <summary>
    /// Gives up the rows of a deleted mailbox. Mailbox ids are never reused, so a retry cannot succeed.
    /// </summary>
    private async Task<SpoolProtocol.Visited> ParkAsync(
        MailboxId mailbox, ImmutableArray<SpoolRow> rows, ShardEpoch guard)
    {
        var deferrals = rows.Select(
            static row => new StoreOperation.DeferSpooled(row.Id, row.Attempts + 1, NextAttempt: null, Removed));
        var outcome = await RecordAttemptsAsync([.. deferrals], guard);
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

    private async ValueTask SendDsnAsync(ReportedAction action, SpoolRow row, RemoteReply reply)
    {
        if (reports is null)
        {
            return;
        }

        var copies = row.ForEachRecipient().Select(each => new ReportedCopy(each, "", reply));
        var dsn = await reports.WriteAsync(action, [.. copies]);
        await spool.AcceptAsync(dsn);
    }

    /// <summary>Reports a row that is given up. It is "parked": it stays in the spool without a next attempt.</summary>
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
    private Task<CommitOutcome> RecordAttemptsAsync(StoreOperation[] deferrals, ShardEpoch guard)
    {
        var unit = new CommitUnit(contributors: 1);
        var isInCluster = guard.Epoch != 0;
        if (isInCluster)
        {
            unit.Guard(guard);
        }

        unit.Contribute(region.Committer, participant: null, deferrals);
        return unit.Completion;
    }

    private readonly record struct FailedRow(SpoolRow Row, RowEnd End);
}
