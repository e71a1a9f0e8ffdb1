using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Mailboxes;

public sealed record RetentionOptions
{
    /// <summary>
    /// The time between the end of one sweep and the start of the next. The default is 1 hour, since retention is
    /// measured in days.
    /// </summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromHours(1);

    /// <summary>
    /// The number of mailboxes examined per query. With the default of 256, a query takes about a millisecond.
    /// </summary>
    public int PageMailboxes { get; init; } = 256;

    /// <summary>
    /// The number of messages removed per commit. The default is 256, so that other mail is stored in between.
    /// </summary>
    public int BatchMessages { get; init; } = 256;

    /// <summary>
    /// The pause after each page and each commit. The default of 10 ms limits removal to 25,600 messages a second.
    /// </summary>
    public TimeSpan Pause { get; init; } = TimeSpan.FromMilliseconds(10);

    /// <summary>
    /// The retention in days where no level sets one. If null, such mailboxes keep their messages forever.
    /// </summary>
    public int? PresetDays { get; init; }
}

/// <summary>
/// Removes messages that are older than their mailbox's retention period, one mailbox at a time. Removal goes through
/// the mailbox's actor, which removes only the listed messages (invariant I5).
/// </summary>
public sealed class RetentionSweep : IAsyncDisposable
{
    /// <summary>The job reads this many rows per interval, so that its load does not grow with the host.</summary>
    private const double RowsPerInterval = 500_000;

    private const int RowsPerBatch = 1024;

    private readonly IQuotaStore _store;
    private readonly ICommitter _committer;
    private readonly Maildrops _maildrops;
    private readonly RetentionOptions _options;
    private readonly TimeProvider _time;
    private readonly QuotaMetrics _metrics;
    private readonly ILogger _log;
    private JobRunner? _ownRunner;

    public RetentionSweep(
        IQuotaStore store, ICommitter committer, Maildrops maildrops, RetentionOptions options, TimeProvider time,
        QuotaMetrics metrics, ILoggerFactory log)
    {
        _store = store;
        _committer = committer;
        _maildrops = maildrops;
        _options = options;
        _time = time;
        _metrics = metrics;
        _log = log.CreateLogger("MailCluster.Mailboxes");
    }

    /// <summary>Sweeps immediately and then at the configured interval, until disposed.</summary>
    /// <remarks>A node uses its own job runner instead, and sweeps once for the whole cluster.</remarks>
    public void Start() => _ownRunner = new JobRunner(_time, _log).Start(CreateJob(async (_, stop) =>
    {
        await SweepAsync(stop);
        return JobStep.Done;
    }));

    public ValueTask DisposeAsync() => _ownRunner?.DisposeAsync() ?? ValueTask.CompletedTask;

    /// <summary>Removes all expired messages from this node's mailboxes and returns their number.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async Task<int> SweepAsync(CancellationToken cancellationToken)
    {
        var (messages, now) = (0, _time.GetUtcNow());
        for (MailboxId? from = new MailboxId(0); from is { } after;)
        {
            var page = await _store.ListRetentionAsync(
                after, _options.PresetDays, now, _options.PageMailboxes, cancellationToken);
            messages += await SweepAsync(
                page.Candidates.Where(candidate => _maildrops.IsHome(candidate.Mailbox)), null, cancellationToken);
            from = page.Next;
            await Task.Delay(from is null ? TimeSpan.Zero : _options.Pause, _time, cancellationToken);
        }

        return messages;
    }

    internal Job CreateJob(IRetentionSearch search) => CreateJob(async (position, stop) =>
    {
        var batch = await search.FindAsync(position, _options.PresetDays, _time.GetUtcNow(), RowsPerBatch, stop);
        await SweepAsync(batch.Candidates, search, stop);

        // Even a batch of few rows costs several statements.
        var share = Math.Max(batch.Examined, RowsPerBatch / 2) / RowsPerInterval;
        return batch.Next is { } next ? JobStep.More(next, _options.Interval * share) : JobStep.Done;
    });

    private Job CreateJob(JobBatch batch) => new("mail-retention", JobScope.Cluster, _options.Interval, batch)
    {
        CanWait = true,
        LogOutage = failure => MailboxLog.RetentionFailed(_log, failure),
    };

    private async Task<int> SweepAsync(
        IEnumerable<RetentionCandidate> candidates, IRetentionSearch? search, CancellationToken cancellationToken)
    {
        var (messages, mailboxes) = (0, 0);
        foreach (var candidate in candidates)
        {
            var gone = await SweepAsync(candidate, search, cancellationToken);
            messages += gone;
            mailboxes += gone > 0 ? 1 : 0;
        }

        if (messages > 0)
        {
            MailboxLog.RetentionSwept(_log, messages, mailboxes);
        }

        return messages;
    }

    private async Task<int> SweepAsync(
        RetentionCandidate candidate, IRetentionSearch? search, CancellationToken cancellationToken)
    {
        var gone = 0;
        ExpiredMessages expired;
        do
        {
            expired = await _store.ListExpiredAsync(
                candidate.Mailbox, candidate.Before, _options.BatchMessages, cancellationToken);
            if (expired is { Numbers.IsEmpty: true, LastNumber.Value: 0 })
            {
                // The mailbox is gone or closed. Its oldest date stays, so that a later sweep examines it again.
                return gone;
            }

            try
            {
                if (!await _maildrops.DeleteAsync(candidate.Mailbox, expired.Numbers, cancellationToken))
                {
                    return gone;
                }
            }
            catch (AskFailedException failure)
            {
                // The next sweep finds what is left.
                MailboxLog.RetentionDeferred(_log, candidate.Mailbox.Value, failure.Why);
                return gone;
            }

            gone += expired.Numbers.Length;
            _metrics.Expired(expired.Numbers.Length);
            await Task.Delay(_options.Pause, _time, cancellationToken);
        }
        while (!expired.IsAll);

        var raise = new StoreOperation.RaiseOldest(
            candidate.Mailbox, FolderId.Inbox, expired.OldestKept, expired.LastNumber);
        if (search is null || _maildrops.IsHome(candidate.Mailbox))
        {
            // There is no need to wait. If this write is lost, the next sweep examines the mailbox again.
            new CommitUnit(1).Contribute(_committer, null, raise);
        }
        else
        {
            await search.RaiseOldestAsync(raise, cancellationToken);
        }

        return gone;
    }
}
