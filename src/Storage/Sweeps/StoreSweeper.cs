using MailCluster.Actors.Jobs;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Mailboxes;
using MailCluster.Storage.Stores.Mailboxes.Jmap;
using MailCluster.Storage.Stores.Outbound;
using MailCluster.Storage.Stores.Terms;
using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.Sweeps;

/// <summary>The jobs that delete expired data on both engines. An engine adds those that only it needs.</summary>
internal sealed class StoreSweeper
{
    private const long MessagesPerBatch = 256;
    private const long RecordsPerBatch = 1000;

    private const string DeleteRemoved =
        "DELETE FROM message WHERE (mailbox, number) IN (SELECT mailbox, number FROM message WHERE removed <= $1 "
        + "ORDER BY removed LIMIT $2 FOR UPDATE SKIP LOCKED) RETURNING body, removed";

    /// <summary>Behind a door, passes still fetch late mail. Without marks, they would revive deleted mail.</summary>
    private static readonly string DeleteImportMarks = $"""
        DELETE FROM import_mark WHERE (mailbox, source) IN (
            SELECT mailbox, source FROM import_mark i
            WHERE since <= $1 AND {MailboxRuleSql.Allows(MailboxAction.Expire, "i.mailbox")}
                AND NOT EXISTS (
                    SELECT 1 FROM account a JOIN domain_door d ON d.domain = a.domain WHERE a.id = i.mailbox)
            ORDER BY since LIMIT $2 FOR UPDATE SKIP LOCKED)
        """;

    private readonly List<Job> _jobs = [];
    private readonly SealedBodyStore _bodies;
    private readonly SweepOptions _options;
    private readonly StorageMetrics _metrics;
    private readonly TimeProvider _time;
    private readonly ILogger _log;

    public StoreSweeper(
        SealedBodyStore bodies, RemovedStore removed, SweepOptions options, StorageMetrics metrics, TimeProvider time,
        ILogger log)
    {
        (_bodies, _options, _metrics, _time, _log) = (bodies, options, metrics, time, log);
        Add("removed-messages", stop => Engine.WriteAsync(DeleteRemovedAsync, stop));
        Add("removed-users", removed.SweepBatchAsync);
        Add("unused-bodies", DeleteBodiesAsync);
        Add("expired-records", stop => Engine.WriteAsync(DeleteRecordsAsync, stop));

        // This only finishes purges that were interrupted.
        var rarely = options.Interval * 10;
        Add(new("text-index-purge", JobScope.Cluster, rarely, new TextIndexPurge(Engine).SweepBatchAsync)
        {
            FirstDelay = rarely,
        });
        if (!bodies.Rows.IsSqlite)
        {
            Add(new("download-holds", JobScope.Node, RunningDownloads.PublishInterval, PublishDownloadsAsync)
            {
                FirstDelay = RunningDownloads.PublishInterval,
            });
        }
    }

    /// <summary>A job comes after those that leave work for it.</summary>
    public IReadOnlyList<Job> Jobs => _jobs;

    /// <summary>The number of bodies deleted since the store was opened, including incomplete ones.</summary>
    public long DeletedBodies { get; private set; }

    private ISqlEngine Engine => _bodies.Rows.Engine;

    public void Add(Job job) => _jobs.Add(job);

    /// <param name="batch">Returns true if there may be more work.</param>
    public void Add(string name, Func<CancellationToken, Task<bool>> batch) => Add(new(
        name, JobScope.Cluster, _options.Interval,
        async (_, stop) => JobStep.MoreIf(await batch(stop).ConfigureAwait(false)))
    {
        // The jobs start one after the other, so that they do not take all connections at once.
        FirstDelay = _options.Interval * (1 + (_jobs.Count / 100.0)),
        CanWait = true,
        LogOutage = failure => StorageLog.SweepFailed(_log, failure.Message),
    });

    /// <summary>A body counts as unreferenced since the removal of its message.</summary>
    private async ValueTask<bool> DeleteRemovedAsync(ISqlSession session)
    {
        var deleted = await session.ListAsync(
            DeleteRemoved, static row => (row.Number(0), row.Number(1)), Before(_options.RemovedFor), MessagesPerBatch)
            .ConfigureAwait(false);
        await AccountEraser.MarkUnreferencedAsync(session, deleted).ConfigureAwait(false);
        return deleted.Length >= MessagesPerBatch;
    }

    private async Task<JobStep> PublishDownloadsAsync(string position, CancellationToken stop)
    {
        await _bodies.Downloads.PublishAsync(stop).ConfigureAwait(false);
        return JobStep.Done;
    }

    private async Task<bool> DeleteBodiesAsync(CancellationToken stop)
    {
        var sweep = new BodySweep(_bodies, _options, _time);
        var unreferenced = await Engine.WriteAsync(sweep.DeleteUnreferencedAsync, stop).ConfigureAwait(false);
        _metrics.BodiesSwept.Add(unreferenced.Deleted);
        var staged = await Engine.WriteAsync(sweep.DeleteStagedAsync, stop).ConfigureAwait(false);
        if (unreferenced.Deleted + staged.Deleted > 0)
        {
            DeletedBodies += unreferenced.Deleted + staged.Deleted;
            StorageLog.Swept(_log, unreferenced.Deleted, staged.Deleted);
        }

        return await _bodies.SweepAsync(stop).ConfigureAwait(false) || unreferenced.IsMore || staged.IsMore;
    }

    private async ValueTask<bool> DeleteRecordsAsync(ISqlSession session)
    {
        (string Sql, long Before)[] tables =
        [
            (DeleteImportMarks, Before(_options.ImportMarksFor)),
            (UploadStore.DeleteExpired, Before(TimeSpan.Zero)),
            (OutboundSql.ForgetSent, OutboundSql.Hour(_time.GetUtcNow() - OutboundSql.SentFor)),
            (OutboundSql.ForgetOverlapping, OutboundSql.Hour(_time.GetUtcNow() - OutboundSql.SentFor)),
            (OutboundSql.DeleteDomainFailures, Before(OutboundSql.FailureRetention)),
            (SubmissionStore.DeleteExpired, Before(SubmissionStore.KeepFor)),
        ];
        var isMore = false;
        foreach (var (sql, before) in tables)
        {
            isMore |= await session.RunAsync(sql, before, RecordsPerBatch).ConfigureAwait(false) >= RecordsPerBatch;
        }

        return isMore;
    }

    private long Before(TimeSpan age) => (_time.GetUtcNow() - age).ToUnixTimeMilliseconds();
}
