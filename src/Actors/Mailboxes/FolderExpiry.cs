using System.Collections.Immutable;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Mailboxes;

/// <summary>The days that a tenant's messages stay in Trash and in Junk. Null means forever.</summary>
internal sealed record FolderExpiryDays(int? Trash, int? Junk)
{
    public const int Max = 3650;

    public static readonly FolderExpiryDays Off = new(null, null);
}

/// <summary>Some of the expired messages of one folder.</summary>
internal sealed record ExpiredFolder(MailboxId Mailbox, MailboxChange.Remove Removal);

/// <param name="Next">The position after this page, or null at the end.</param>
/// <param name="Examined">The number of rows that were read.</param>
/// <param name="IsCut">The page has more expired messages than were returned.</param>
internal sealed record ExpiryPage(ImmutableArray<ExpiredFolder> Folders, string? Next, int Examined, bool IsCut);

internal interface IFolderExpirySearch
{
    /// <summary>Examines the next mailboxes of the tenants that have set an expiry.</summary>
    ValueTask<ExpiryPage> FindAsync(string position, DateTimeOffset now, CancellationToken cancellationToken);
}

/// <summary>
/// Removes the messages that have been in Trash or Junk for longer than their tenant allows. Their mailbox's actor
/// removes them as it does for EXPUNGE, so sessions are told and the messages can be restored.
/// </summary>
internal sealed class FolderExpiry(
    IFolderExpirySearch search, OpenFolders folders, QuotaMetrics metrics, TimeProvider time, ILoggerFactory logs)
{
    /// <summary>The job reads this many rows an hour, so that its load does not grow with the host.</summary>
    private const double RowsPerInterval = 500_000;

    private static readonly TimeSpan Interval = TimeSpan.FromHours(1);

    private readonly ILogger _log = logs.CreateLogger("MailCluster.Mailboxes");

    public Job CreateJob() => new("folder-expiry", JobScope.Cluster, Interval, RunBatchAsync)
    {
        FirstDelay = TimeSpan.FromMinutes(2),
        CanWait = true,
    };

    private async Task<JobStep> RunBatchAsync(string position, CancellationToken cancellationToken)
    {
        var page = await search.FindAsync(position, time.GetUtcNow(), cancellationToken);
        var removed = new List<ExpiredFolder>();
        foreach (var folder in page.Folders)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (await TryRemoveAsync(folder))
            {
                removed.Add(folder);
                metrics.Expired(folder.Removal.Numbers.Length);
            }
        }

        if (removed.Count > 0)
        {
            var messages = removed.Sum(static folder => folder.Removal.Numbers.Length);
            MailboxLog.FoldersExpired(_log, messages, removed.Count);
        }

        // A page is repeated only while that makes progress, so a failing mailbox does not stop the job.
        var next = page.IsCut && removed.Count > 0 ? position : page.Next;
        return next is null ? JobStep.Done : JobStep.More(next, Interval * (page.Examined / RowsPerInterval));
    }

    /// <summary>It fails if a client has just removed one of the messages. The next run finds the others.</summary>
    private async ValueTask<bool> TryRemoveAsync(ExpiredFolder folder)
    {
        try
        {
            return (await folders.ChangeAsync(folder.Mailbox, folder.Removal, [])).Outcome == ChangeOutcome.Done;
        }
        catch (AskFailedException failure)
        {
            MailboxLog.RetentionDeferred(_log, folder.Mailbox.Value, failure.Why);
            return false;
        }
    }
}
