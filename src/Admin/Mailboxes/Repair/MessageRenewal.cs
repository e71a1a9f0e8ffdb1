using System.Globalization;
using MailCluster.Actors;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Repair;

namespace MailCluster.Admin.Mailboxes.Repair;

/// <summary>
/// Gives new ids to the messages in whose place a client has received a notice, once their bodies can be read again, so
/// that clients download them again. A message whose notice was deleted returns (decision 102).
/// </summary>
internal sealed partial class MessageRenewal(
    ServedNoticeSearch search, RenewalStore renewals, IMailStore store, OpenFolders folders, IRemovedStore removed,
    DeliveryOptions delivery, TimeProvider time, ILoggerFactory logs)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    /// <summary>The pause between two pages, which limits the job to about a thousand records a second.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMinutes(2);

    /// <summary>The job resumes after this time if a restore is interrupted.</summary>
    private static readonly TimeSpan HoldTime = TimeSpan.FromHours(6);

    private readonly ILogger _log = logs.CreateLogger("MailCluster.Mailboxes");

    /// <param name="keptFor">How long a message can return after its notice was deleted.</param>
    public Job CreateJob(TimeSpan keptFor) =>
        new("repaired-messages", JobScope.Cluster, Interval, (position, stop) => RunBatchAsync(position, keptFor, stop))
        {
            FirstDelay = Interval,
        };

    /// <summary>
    /// Keeps the job out of a mailbox until <see cref="RenewAsync(MailboxId, CancellationToken)"/> is called. A restore
    /// needs that, because it lists the present messages only once.
    /// </summary>
    public Task HoldAsync(MailboxId mailbox, CancellationToken cancellationToken) =>
        search.PostponeAsync(mailbox, body: null, HoldTime, cancellationToken);

    /// <summary>Ends the hold, and leaves the mailbox to the job.</summary>
    public Task ReleaseAsync(MailboxId mailbox, CancellationToken cancellationToken) =>
        search.PostponeAsync(mailbox, body: null, TimeSpan.Zero, cancellationToken);

    /// <summary>Renews the repaired messages of one mailbox. After a failure, the job does the rest.</summary>
    /// <returns>The number of messages that have new ids, including those that have returned.</returns>
    /// <exception cref="StoreUnavailableException">The database is unavailable. Repeating the call is safe.</exception>
    public async Task<int> RenewAsync(MailboxId mailbox, CancellationToken cancellationToken)
    {
        await ReleaseAsync(mailbox, cancellationToken);
        var renewed = 0;
        var after = new MessagePlace(mailbox, default);
        while (await search.ListAsync(after, mailbox, cancellationToken) is [.., var last] states)
        {
            foreach (var state in states.Where(IsReady).DistinctBy(static state => state.Body))
            {
                if (await TryRenewAsync(state, cancellationToken) is not { } count)
                {
                    return renewed;
                }

                renewed += count;
            }

            after = last.Place;
        }

        return renewed;
    }

    private static bool IsReady(NoticeState state) => state is { IsReady: true, IsOrphaned: false };

    private static MessagePlace Parse(string position)
    {
        if (position.Split(' ') is not [var mailbox, var number])
        {
            return default;
        }

        return new(
            new(long.Parse(mailbox, CultureInfo.InvariantCulture)),
            new(long.Parse(number, CultureInfo.InvariantCulture)));
    }

    private static JobStep ContinueAfter(MessagePlace place) =>
        JobStep.More(FormattableString.Invariant($"{place.Mailbox.Value} {place.Number.Value}"), Pause);

    [LoggerMessage(
        4930, LogLevel.Information,
        "Message {Body:X} can be read again. {Count} copies in mailbox {Mailbox} have new ids, so that clients replace "
        + "the notice.")]
    private static partial void Renewed(ILogger log, long body, int count, long mailbox);

    [LoggerMessage(
        4931, LogLevel.Warning,
        "The repaired message {Body:X} in mailbox {Mailbox} has no new id yet, and will be tried again: {Problem}")]
    private static partial void Deferred(ILogger log, long body, long mailbox, string problem);

    private async Task<JobStep> RunBatchAsync(string position, TimeSpan keptFor, CancellationToken cancellationToken)
    {
        var states = await search.ListAsync(Parse(position), new(long.MaxValue), cancellationToken);
        var now = time.GetUtcNow();
        var due = states.Where(state => IsReady(state) && state.Postponed <= now).ToList();

        // A message that can return does not expire, even if it is postponed or the job has been late.
        await search.ExpireAsync([.. states.Where(static state => !IsReady(state))], keptFor, cancellationToken);
        foreach (var state in due.DistinctBy(static state => (state.Place.Mailbox, state.Body)))
        {
            if (await TryRenewAsync(state, cancellationToken) is null)
            {
                // Each further attempt could take a timeout.
                return ContinueAfter(state.Place);
            }
        }

        if (states.Length == ServedNoticeSearch.PageRows)
        {
            return ContinueAfter(states[^1].Place);
        }

        // A renewal may have added records for the copies in other mailboxes.
        return due.Count > 0 ? JobStep.DoneFor(Pause) : JobStep.Done;
    }

    /// <returns>The number of renewed messages, or null if they have been postponed.</returns>
    private async Task<int?> TryRenewAsync(NoticeState state, CancellationToken cancellationToken)
    {
        var mailbox = state.Place.Mailbox;
        try
        {
            var renewal = new BodyRenewal(mailbox, state.Body, renewals, store, folders, removed);
            var count = await renewal.RunAsync(delivery.ImportedHeadMax, cancellationToken);
            if (count > 0)
            {
                Renewed(_log, state.Body.Value, count, mailbox.Value);
            }

            return count;
        }
        catch (Exception failure) when (failure is StoreUnavailableException or AskFailedException)
        {
            Deferred(_log, state.Body.Value, mailbox.Value, failure.Message);
            await search.PostponeAsync(mailbox, state.Body, RetryDelay, cancellationToken);
            return null;
        }
    }
}
