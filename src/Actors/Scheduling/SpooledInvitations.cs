using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Scheduling;

/// <summary>
/// Delivers spool rows that have a calendar part. The calendar is updated first, and the mail is delivered after that.
/// A crash between the two repeats the update, which changes nothing (decision 56).
/// </summary>
/// <param name="receiver">Is resolved for the first verified message, because it loads the calendar libraries.</param>
internal sealed partial class SpooledInvitations(
    Func<IInvitationReceiver> receiver, MailboxRegion region, FolderTargets folders, SchedulingMetrics metrics,
    TimeProvider time, ILogger<SpooledInvitations> log)
{
    /// <summary>The traits that only spool rows have.</summary>
    public const MessageTraits Traits =
        MessageTraits.Scheduling | MessageTraits.AuthorVerified | MessageTraits.CalendarOnly;

    /// <summary>After this many failed attempts, the mail is delivered without updating the calendar.</summary>
    private const int AttemptsMax = 3;

    public static bool Concerns(SpoolRow row) => (row.Traits & MessageTraits.Scheduling) != 0;

    public static bool IsCalendarOnly(SpoolRow row) => (row.Traits & MessageTraits.CalendarOnly) != 0;

    /// <summary>Delivers a row without running Sieve scripts.</summary>
    public async ValueTask<RowEnd> DeliverAsync(
        SpoolRow row, (MailboxCommand.Deliver Message, StoreOperation[] More) copy, ShardEpoch guard, TimeSpan timeout)
    {
        InvitationOutcome? outcome;
        try
        {
            outcome = await ApplyAsync(row, copies: null);
        }
        catch (StoreUnavailableException)
        {
            return new(CommitOutcome.Refused);
        }

        var take = new StoreOperation.TakeSpooled(row.Id);
        if (IsCalendarOnly(row))
        {
            var unit = new CommitUnit(1);
            if (guard.Epoch != 0)
            {
                unit.Guard(guard);
            }

            unit.Contribute(region.Committer, null, take);
            return new(await unit.Completion);
        }

        var delivery = new Deliver(region, [row.Mailbox], take, copy.Message, copy.More);
        delivery.Begin();
        var isLate = false;
        using var deadline = time.CreateTimer(
            _ => isLate = delivery.TryGiveUp(), null, timeout, Timeout.InfiniteTimeSpan);
        var committed = await delivery.Unit.Completion;
        return Report(new(committed, delivery.HasMoved, isLate), outcome);
    }

    /// <summary>Updates the calendar if the message may do so. Returns null if it has no calendar part.</summary>
    /// <param name="copies">The copies that Sieve scripts keep, or null if no script has run.</param>
    /// <exception cref="StoreUnavailableException">The row should be tried again later.</exception>
    public async ValueTask<InvitationOutcome?> ApplyAsync(SpoolRow row, List<FiledCopy>? copies)
    {
        if (!Concerns(row))
        {
            return null;
        }

        if (copies is [])
        {
            return new(SchedulingResult.Junk, "a filter did not keep the message");
        }

        if ((row.Traits & MessageTraits.Junk) != 0 || (copies is not null && await HasJunkAsync(row.Mailbox, copies)))
        {
            return new(SchedulingResult.Junk, "the message is junk");
        }

        if ((row.Traits & MessageTraits.AuthorVerified) == 0)
        {
            return new(SchedulingResult.Unverified, "the sender is not verified by a login or by aligned SPF or DKIM");
        }

        try
        {
            return await receiver().ApplyAsync(row);
        }
        catch (StoreUnavailableException failure) when (row.Attempts >= AttemptsMax && !WaitsForObject(failure))
        {
            return new(SchedulingResult.Failed, "the calendar is unavailable");
        }
        catch (Exception failure) when (failure is not StoreUnavailableException)
        {
            LogFailed(log, row.Body.Value, failure);
            return new(SchedulingResult.Failed, "internal error, see the log");
        }
    }

    /// <summary>A fault of the object store must not cost the invitation before the loss is confirmed (I19).</summary>
    private static bool WaitsForObject(StoreUnavailableException failure) =>
        failure.InnerException is ObjectStoreException && !failure.IsBodyLost();

    /// <summary>Counts the outcome of a committed delivery, and adds it to the reason in the trace.</summary>
    public RowEnd Report(RowEnd end, InvitationOutcome? outcome)
    {
        if (outcome is null || end.Outcome != CommitOutcome.Committed)
        {
            return end;
        }

        var (result, reason) = outcome;
        metrics.Received(result);
        var note = result == SchedulingResult.Applied
            ? $"calendar updated: {reason}" : $"calendar not updated: {reason}";
        return end with { Reason = note };
    }

    [LoggerMessage(4800, LogLevel.Error,
        "The calendar part of message {Message:X} could not be processed. The message is delivered as plain mail.")]
    private static partial void LogFailed(ILogger log, long message, Exception failure);

    private async ValueTask<bool> HasJunkAsync(MailboxId mailbox, List<FiledCopy> copies)
    {
        var junk = await folders.FindDefaultAsync(mailbox, isJunk: true);
        return junk != FolderTarget.Inbox && copies.Exists(copy => copy.Folder == junk.Id);
    }
}
