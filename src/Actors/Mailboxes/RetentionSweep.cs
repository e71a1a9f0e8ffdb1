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
/// the mailbox's actor, which removes only the listed messages (invariant I5). Each node sweeps the mailboxes that it
/// owns, and only those that have a retention period.
/// </summary>
public sealed class RetentionSweep : IAsyncDisposable
{
    private readonly IQuotaStore _store;
    private readonly ICommitter _committer;
    private readonly Maildrops _maildrops;
    private readonly RetentionOptions _options;
    private readonly TimeProvider _time;
    private readonly QuotaMetrics _metrics;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _stop = new();
    private Task _loop = Task.CompletedTask;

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
    public void Start() => _loop = RunAsync();

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _loop;
        _stop.Dispose();
    }

    /// <summary>Removes all messages that have expired and returns their number.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async Task<int> SweepAsync(CancellationToken cancellationToken)
    {
        var (messages, mailboxes) = (0, 0);
        var isFirst = true;
        await foreach (var page in _store.FindRetentionAsync(
            _options.PresetDays, _time.GetUtcNow(), _options.PageMailboxes, cancellationToken))
        {
            if (!isFirst)
            {
                await Task.Delay(_options.Pause, _time, cancellationToken);
            }

            isFirst = false;
            foreach (var candidate in page)
            {
                if (!_maildrops.IsHome(candidate.Mailbox))
                {
                    continue;
                }

                var gone = await SweepAsync(candidate, cancellationToken);
                messages += gone;
                mailboxes += gone > 0 ? 1 : 0;
            }
        }

        if (messages > 0)
        {
            MailboxLog.RetentionSwept(_log, messages, mailboxes);
        }

        return messages;
    }

    private async Task<int> SweepAsync(RetentionCandidate candidate, CancellationToken cancellationToken)
    {
        var gone = 0;
        ExpiredMessages expired;
        do
        {
            expired = await _store.ListExpiredAsync(
                candidate.Mailbox, candidate.Before, _options.BatchMessages, cancellationToken);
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

        // There is no need to wait. If this write is lost, the next sweep examines the mailbox again.
        new CommitUnit(1).Contribute(
            _committer,
            null,
            new StoreOperation.RaiseOldest(
                candidate.Mailbox, FolderId.Inbox, expired.OldestKept, expired.LastNumber));
        return gone;
    }

    private async Task RunAsync()
    {
        try
        {
            while (true)
            {
                try
                {
                    await SweepAsync(_stop.Token);
                }
                catch (StoreUnavailableException failure)
                {
                    MailboxLog.RetentionFailed(_log, failure);
                }

                await Task.Delay(_options.Interval, _time, _stop.Token);
            }
        }
        catch (OperationCanceledException)
        {
            // The node is shutting down.
        }
    }
}
