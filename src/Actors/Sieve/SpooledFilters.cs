using System.Collections.Immutable;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Scheduling;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Sieve;

/// <summary>How the delivery of one spool row ended.</summary>
/// <param name="HasMoved">True if this node no longer owns the mailbox.</param>
internal sealed record RowEnd(CommitOutcome Outcome, bool HasMoved = false, bool IsLate = false)
{
    /// <summary>True if another message for the same mailbox may still succeed.</summary>
    public bool IsAboutMessage => Outcome == CommitOutcome.Refused && !HasMoved && !IsLate;

    /// <summary>What the scripts did for each of <see cref="SpoolRow.ForEachRecipient"/>. Null if none ran.</summary>
    public IReadOnlyList<FilterReport>? Reports { get; init; }

    /// <summary>A note for the trace that applies to all recipients.</summary>
    public string Reason { get; init; } = "";

    /// <summary>The spool rows that the commit has added.</summary>
    public ImmutableArray<SpoolRow> Added { get; init; } = [];
}

/// <summary>
/// Delivers a spool row through the scripts of its mailbox. One write batch removes the row and carries out every
/// action, so they happen exactly once, whichever node runs the scripts and however often (invariant I2).
/// </summary>
internal sealed class SpooledFilters(
    ScriptRunner runner, FilterPlanner planner, ISieveContent content, IBodyStore bodies, MailboxRegion region,
    SieveMetrics metrics, TimeProvider time, ILogger<SpooledFilters> log, SpooledInvitations invitations)
{
    /// <summary>After this many attempts, a redirect whose target cannot be resolved counts as failed.</summary>
    public const int AttemptsMax = 5;

    /// <inheritdoc cref="ScriptRunner.FindAsync"/>
    public ValueTask<FilteredMailbox?> FindAsync(MailboxId mailbox) => runner.FindAsync(mailbox);

    /// <summary>The caller delivers one row of a mailbox at a time, so each run sees the marks of the last.</summary>
    /// <param name="timeout">How long the mailbox may take to join the commit.</param>
    public async ValueTask<RowEnd> DeliverAsync(
        FilteredMailbox mailbox, SpoolRow row, MailboxCommand.Deliver command, ShardEpoch guard, TimeSpan timeout)
    {
        FilterPlan? plan = null;
        var end = new RowEnd(CommitOutcome.StoreFailed);
        try
        {
            var message = await FilteredMessage.ReadAsync(command, row.Envelope.Sender, bodies, content);
            var scripts = mailbox.Scripts.Length;
            do
            {
                plan = new(row, mailbox, message, time.GetUtcNow());
            }
            while (!await TryPlanAsync(plan, scripts--));

            var invitation = await invitations.ApplyAsync(row, plan.Copies);
            end = await CommitAsync(plan, guard, timeout);
            return invitations.Report(end, invitation);
        }
        catch (StoreUnavailableException)
        {
            // The attempt is recorded if the store allows it, so that one unreadable message does not block the rest.
            return new(CommitOutcome.Refused);
        }
        finally
        {
            if (end.Outcome != CommitOutcome.Committed)
            {
                plan?.Staged.ForEach(static staged => staged.Discard());
            }
        }
    }

    /// <summary>
    /// Plans with the first <paramref name="scripts"/> scripts. Returns false after an internal error. The caller then
    /// leaves out the last script, so that a user's script cannot cancel the others, and the message is kept at worst.
    /// </summary>
    private async ValueTask<bool> TryPlanAsync(FilterPlan plan, int scripts)
    {
        var mailbox = plan.Mailbox with { Scripts = plan.Mailbox.Scripts[..scripts] };
        try
        {
            await planner.FillAsync(plan, async row => (await runner.RunAsync(
                mailbox, plan.Message.Under(row.Envelope.AliasTarget), row.Envelope.Recipient, RunEffort.Complete))!);
        }
        catch (Exception failure) when (failure is not StoreUnavailableException && scripts > 0)
        {
            SieveLog.Crashed(log, plan.Row.Body.Value, failure);
            plan.Staged.ForEach(static staged => staged.Discard());
            return false;
        }

        if (scripts < plan.Mailbox.Scripts.Length)
        {
            plan.Reports.ForEach(static report => report.Add(SieveEffect.Failed, "internal error, see the log"));
        }

        return true;
    }

    private async ValueTask<RowEnd> CommitAsync(FilterPlan plan, ShardEpoch guard, TimeSpan timeout)
    {
        var end = await WriteAsync(plan, guard, timeout);
        if (end.Outcome == CommitOutcome.Committed)
        {
            plan.Reports.ForEach(metrics.Count);
        }

        return end with { Reports = plan.Reports, Added = [.. plan.Rows, .. plan.BounceRows] };
    }

    private async ValueTask<RowEnd> WriteAsync(FilterPlan plan, ShardEpoch guard, TimeSpan timeout)
    {
        var (mailbox, take) = (plan.Mailbox.Id, new StoreOperation.TakeSpooled(plan.Row.Id));
        StoreOperation[] more =
        [
            .. plan.Bodies,
            .. plan.Rows.Concat(plan.BounceRows).Select(static row => new StoreOperation.InsertSpool(row)),
            .. plan.Marks.Count == 0 ? []
                : new[] { new StoreOperation.RecordSieveMarks(mailbox, [.. plan.Marks], plan.Now) },
        ];
        if (plan.Copies.Count == 0)
        {
            var unit = new CommitUnit(1, take);
            if (guard.Epoch != 0)
            {
                unit.Guard(guard);
            }

            unit.Contribute(region.Committer, null, more);
            return new(await unit.Completion);
        }

        var filings = new Dictionary<MailboxId, ImmutableArray<FiledCopy>> { [mailbox] = [.. plan.Copies] };
        var delivery = new Deliver(region, [mailbox], take, plan.Message.Stored with { Filings = filings }, more);
        delivery.Begin();
        var isLate = false;
        using var deadline = time.CreateTimer(
            _ => isLate = delivery.TryGiveUp(), null, timeout, Timeout.InfiniteTimeSpan);
        var outcome = await delivery.Unit.Completion;
        return new(outcome, delivery.HasMoved, isLate);
    }
}
