using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Admin.Operations;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Tracing;

namespace MailCluster.Admin.Outbound.Queue;

/// <summary>Commits an administrator's changes to the queue and notifies the actors that deliver the mail.</summary>
internal sealed class QueueWrites(
    ICommitter committer, Spool delivery, OutboundMail outbound, SenderReports reports, MailTrace trace,
    UnbouncedMail unbounced, TimeProvider time)
{
    private static readonly RemoteReply Removed = new(0, "5.7.1", "An operator has removed the message from the queue");

    private static readonly RemoteReply Closed = new(0, "5.2.1", "The recipient's account has been closed");

    /// <exception cref="StoreUnavailableException">The change could not be committed.</exception>
    public async Task MakeDueAsync(Caller caller, ImmutableArray<SpoolRow> rows)
    {
        var now = time.GetUtcNow();
        await CommitAsync(Entry(caller, "queue.retry", rows), [.. rows.Select(row => Due(row, now))]);
        Wake(rows);
    }

    /// <summary>Makes the rows due with the shortest backoff, as part of a change that is already audited.</summary>
    /// <inheritdoc cref="MakeDueAsync"/>
    public async Task RestartAsync(ImmutableArray<SpoolRow> rows)
    {
        var now = time.GetUtcNow();
        await CommitAsync([.. rows.Select(row => Due(row with { Attempts = 0 }, now))]);
        Wake(rows);
    }

    /// <summary>
    /// Removes the rows of a tenant that is being erased, as part of a change that is already audited. Other people's
    /// mail bounces (RFC 5321 §6.1), unless it is junk or its sender is probably forged (invariant I13).
    /// </summary>
    /// <inheritdoc cref="MakeDueAsync"/>
    public async Task EraseAsync(TenantId tenant, ImmutableArray<SpoolRow> rows)
    {
        foreach (var message in rows.GroupBy(static row => (row.Body, row.Envelope.Sender)))
        {
            var owed = message
                .Where(row => row.Envelope.Origin?.Tenant != tenant && !row.Traits.HasFlag(MessageTraits.Junk))
                .Where(static row => row.Envelope.Wishes.WantsFailure).ToList();
            var report = await reports.DraftAsync(
                ReportedAction.Failed, owed.ConvertAll(static row => new ReportedCopy(row, "", Closed)),
                outlivesTenant: true);
            await CommitAsync(
                [.. report.Operations, .. message.Select(static row => new StoreOperation.TakeSpooled(row.Id))]);
            reports.Count(ReportedAction.Failed, report);
            delivery.Committed(report.Rows);
            foreach (var row in message)
            {
                var kind = !report.Rows.IsEmpty && owed.Contains(row) ? TraceKind.Returned : TraceKind.Removed;
                SpoolSender.Trace(trace, row, kind, "erased with its terminated tenant");
            }
        }

        Withdraw(rows);
    }

    /// <inheritdoc cref="MakeDueAsync"/>
    public async Task HoldAsync(Caller caller, ImmutableArray<SpoolRow> rows)
    {
        await CommitAsync(Entry(caller, "queue.hold", rows).Set("held", false, true),
        [
            .. rows.Select(static row => new StoreOperation.DeferSpooled(row.Id, row.Attempts, null, row.LastError)),
            .. rows.Select(static row => new StoreOperation.MarkSpooled(row.Id, SpoolMarks.HeldByOperator)),
        ]);
        Withdraw(rows);
    }

    /// <inheritdoc cref="MakeDueAsync"/>
    public async Task ReleaseAsync(Caller caller, ImmutableArray<SpoolRow> rows)
    {
        var now = time.GetUtcNow();
        await CommitAsync(Entry(caller, "queue.release", rows).Set("held", true, false),
        [
            .. rows.Select(row => Due(row, now) with
            {
                // The bounce for a failed row quotes its last error, so that error is kept.
                LastError = row.Remote is { HasFailed: true } ? row.LastError : null,
            }),
            .. rows.Select(static row => new StoreOperation.MarkSpooled(
                row.Id, Added: SpoolMarks.None, Removed: QueueOperations.Held)),
        ]);
        Wake(rows);
    }

    /// <param name="isReturned">Sends a bounce to each sender.</param>
    /// <inheritdoc cref="MakeDueAsync"/>
    public async Task RemoveAsync(Caller caller, ImmutableArray<SpoolRow> rows, bool isReturned)
    {
        foreach (var message in rows.GroupBy(static row => (row.Body, row.Envelope.Sender)))
        {
            var report = isReturned
                ? await reports.WriteAsync(
                    ReportedAction.Failed, [.. message.Select(static row => new ReportedCopy(row, "", Removed))])
                : SpoolPlan.None;
            await CommitAsync(
                Entry(caller, "queue.remove", [.. message]).Set("bounced", null, isReturned),
                [.. report.Operations, .. message.Select(static row => new StoreOperation.TakeSpooled(row.Id))]);
            foreach (var row in message)
            {
                SpoolSender.Trace(
                    trace, row, report.Rows.IsEmpty ? TraceKind.Removed : TraceKind.Returned,
                    "removed from the queue by an operator");
            }

            Withdraw(message);
            delivery.Committed(report.Rows);
        }
    }

    /// <summary>
    /// Removes the mail of a stolen account without bounces. Other people's mail that it has forwarded may exist
    /// nowhere else, so that mail goes to the user's mailbox.
    /// </summary>
    /// <inheritdoc cref="MakeDueAsync"/>
    public async Task RemoveOfUserAsync(Caller caller, AccountId user, ImmutableArray<SpoolRow> rows)
    {
        List<SpoolRow> kept = [];
        foreach (var message in rows
            .Where(row => row.Envelope.Origin is { } origin && origin.User != user).GroupBy(static row => row.Body))
        {
            // The message is kept even if its sender has asked for no bounce.
            kept.AddRange(await unbounced.KeepAllAsync(message));
        }

        await CommitAsync(Entry(caller, "queue.remove", rows),
        [
            .. kept.Select(static row => new StoreOperation.InsertSpool(row)),
            .. rows.Select(static row => new StoreOperation.TakeSpooled(row.Id)),
        ]);
        foreach (var row in rows)
        {
            SpoolSender.Trace(trace, row, TraceKind.Removed, "removed from the queue by an operator");
        }

        Withdraw(rows);
        unbounced.Committed(kept);
        delivery.Committed([.. kept]);
    }

    private static AuditEntry Entry(Caller caller, string action, ImmutableArray<SpoolRow> rows) =>
        new AuditEntry(
            caller.Actor, action, null,
            NameList.Write([.. rows.Select(static row => row.Id.Value.ToString(CultureInfo.InvariantCulture))]), null)
        .Set("count", null, rows.Length).Set("recipients", null, rows.Select(static row => row.Envelope.Recipient));

    private static StoreOperation.DeferSpooled Due(SpoolRow row, DateTimeOffset now) =>
        new(row.Id, row.Attempts, now, row.LastError);

    /// <summary>
    /// Tells the node that owns each domain to drop the rows from memory. Held rows are not in memory.
    /// </summary>
    private void Withdraw(IEnumerable<SpoolRow> rows)
    {
        foreach (var queue in rows.Where(static row => row.Remote is { IsHeld: false })
            .Select(static row => row.Remote!.Queue).Distinct())
        {
            outbound.Withdrawn(queue);
        }
    }

    private void Wake(ImmutableArray<SpoolRow> rows)
    {
        delivery.Wake([.. rows.Where(static row => row.Remote is null).Select(static row => row.Mailbox).Distinct()]);
        foreach (var queue in rows.Select(static row => row.Remote?.Queue).OfType<QueueKey>().Distinct())
        {
            outbound.Retry(queue);
        }
    }

    private Task CommitAsync(AuditEntry entry, StoreOperation[] operations) => operations.Length == 0
        ? Task.CompletedTask : CommitAsync([.. operations, new StoreOperation.RecordAudit(entry, time.GetUtcNow())]);

    private async Task CommitAsync(StoreOperation[] operations)
    {
        if (operations.Length == 0)
        {
            return;
        }

        var unit = new CommitUnit(1);
        unit.Contribute(committer, null, [.. operations]);
        var outcome = await unit.Completion;
        if (outcome != CommitOutcome.Committed)
        {
            throw new StoreUnavailableException($"The store is not accepting writes: {outcome}.");
        }
    }
}
