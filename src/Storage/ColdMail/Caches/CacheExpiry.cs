using System.Globalization;
using MailCluster.Actors.ColdMail;
using MailCluster.Actors.Jobs;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Storage.ColdMail.Caches;

/// <summary>
/// Deletes the parsed headers and the full-text index of old mail in folders that have not used them for long. Readers
/// treat a missing entry like one that was never written, so their results stay the same.
/// </summary>
internal sealed class CacheExpiry(
    ISqlEngine engine, ICacheEviction textIndex, ExpiryAge age, ExpiryMetrics metrics, TimeProvider time)
{
    private const int WritesPerBatch = 32;

    // A locked row is being deleted by an erasure.
    private const string DeleteRecord = """
        DELETE FROM folder_use WHERE (mailbox, folder, kind) IN (SELECT mailbox, folder, kind FROM folder_use
        WHERE mailbox = $1 AND folder = $2 AND kind = $3 FOR UPDATE SKIP LOCKED)
        """;

    private const string AddRecord = """
        INSERT INTO folder_use (mailbox, folder, kind, used)
        SELECT mailbox, id, $3, $4 FROM folder WHERE mailbox = $1 AND id = $2 ON CONFLICT DO NOTHING
        """;

    /// <summary>With this pause, a pass checks at most about 2,500 folders a second.</summary>
    private static readonly TimeSpan PagePause = TimeSpan.FromMilliseconds(100);

    private readonly HeaderEviction _headers = new();

    public Job[] CreateJobs() =>
        age.IsOn ? [new("cache-expiry", JobScope.Cluster, age.Step, ExpireBatchAsync) { CanWait = true }] : [];

    /// <param name="position">The mailbox and the folder after which the batch starts, separated by a space.</param>
    public async Task<JobStep> ExpireBatchAsync(string position, CancellationToken cancellationToken)
    {
        var now = time.GetUtcNow();
        var cutoff = age.CutoffAt(now);
        var page = await engine.ReadAsync(
            session => FolderUsePage.ReadAsync(session, Parse(position), cutoff), cancellationToken)
            .ConfigureAwait(false);
        await UpdateRecordsAsync(page, now, cancellationToken).ConfigureAwait(false);
        var unfinished = await ExpireAsync(page.Due, cutoff, cancellationToken).ConfigureAwait(false);
        if ((unfinished ?? page.Last) is not { } next)
        {
            return JobStep.Done;
        }

        var pause = unfinished is null ? PagePause : TimeSpan.Zero;
        return JobStep.More(FormattableString.Invariant($"{next.Mailbox} {next.Folder}"), pause);
    }

    private static FolderKey Parse(string position) => position.Split(' ') is [var mailbox, var folder]
        ? new(long.Parse(mailbox, CultureInfo.InvariantCulture), long.Parse(folder, CultureInfo.InvariantCulture))
        : default;

    /// <summary>A folder without a record counts as used now, because its earlier uses are unknown.</summary>
    private async Task UpdateRecordsAsync(FolderUsePage page, DateTimeOffset now, CancellationToken stop)
    {
        var used = now.ToUnixTimeMilliseconds();
        if (page.Unrecorded.Length > 0)
        {
            var rows = page.Unrecorded.Select(object?[] (key) => [key.Mailbox, key.Folder, (long)key.Kind, used]);
            _ = await engine.WriteBookkeepingAsync(session => session.RunEachAsync(AddRecord, rows), stop)
                .ConfigureAwait(false);
        }

        if (page.Orphaned.Length > 0)
        {
            var rows = page.Orphaned.Select(static object?[] (key) => [key.Mailbox, key.Folder, (long)key.Kind]);
            _ = await engine.WriteBookkeepingAsync(session => session.RunEachAsync(DeleteRecord, rows), stop)
                .ConfigureAwait(false);
        }
    }

    /// <returns>The position of the next batch if this one had no room for all the work, or else null.</returns>
    private async Task<FolderKey?> ExpireAsync(FolderCacheKey[] due, ColdAge cutoff, CancellationToken stop)
    {
        var writes = 0;
        foreach (var key in due)
        {
            var walk = new FolderCacheWalk(key, key.Kind == CacheKind.Text ? textIndex : _headers, cutoff);
            for (var isMore = true; isMore; writes++)
            {
                if (writes == WritesPerBatch)
                {
                    return FolderUsePage.Before(key);
                }

                var step = await engine.WriteBookkeepingAsync(walk.StepAsync, stop).ConfigureAwait(false);
                metrics.CountExpired(key.Kind, step.Expired);
                isMore = step.IsMore;
            }
        }

        return null;
    }
}
