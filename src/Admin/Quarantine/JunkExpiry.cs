using System.Threading.Channels;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores;
using Microsoft.Extensions.Hosting;

namespace MailCluster.Admin.Quarantine;

/// <summary>
/// Deletes expired mail from the quarantine, and expired junk from the queue. Several nodes may do so at once. While
/// neither is in use, it waits for a change of the settings and does not poll.
/// </summary>
internal sealed class JunkExpiry(
    QuarantineStore store, QuarantineRows rows, QuarantineSize size, HeldJunkOptions options, ISqlEngine engine,
    PolicyMetrics metrics, TimeProvider time, ILogger<JunkExpiry> log) : BackgroundService
{
    private const int BatchRows = 200;

    private static readonly TimeSpan s_afterStart = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_intervalMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_intervalMax = TimeSpan.FromMinutes(1);

    private readonly Channel<bool> _changes =
        Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        engine.DirectoryChanged += Changed;
        try
        {
            var (pause, isCounted) = (s_afterStart, false);
            while (true)
            {
                await Task.Delay(pause, time, stoppingToken);
                try
                {
                    if (!isCounted)
                    {
                        await rows.RecountAsync(stoppingToken);
                        isCounted = true;
                    }

                    pause = await RunOrWaitAsync(stoppingToken);
                }
                catch (StoreUnavailableException)
                {
                    // The store logs its outage.
                    pause = s_intervalMax;
                }
            }
        }
        finally
        {
            engine.DirectoryChanged -= Changed;
        }
    }

    private void Changed(string domain)
    {
        if (domain.Length == 0)
        {
            _changes.Writer.TryWrite(true);
        }
    }

    /// <returns>The pause before the next run.</returns>
    private async Task<TimeSpan> RunOrWaitAsync(CancellationToken cancellationToken)
    {
        var keepFor = await store.FindShortestKeepForAsync(cancellationToken);
        var hasQuarantine = keepFor is not null || size.Rows > 0;
        if (!hasQuarantine && options.Lifetime == TimeSpan.Zero)
        {
            await _changes.Reader.ReadAsync(cancellationToken);
            return s_intervalMin;
        }

        if (hasQuarantine)
        {
            await ExpireQuarantineAsync(cancellationToken);
        }

        if (options.Lifetime > TimeSpan.Zero)
        {
            await ExpireHeldAsync(cancellationToken);
        }

        TimeSpan[] limits = [keepFor ?? s_intervalMax, options.Lifetime, s_intervalMax];
        return limits.Where(static limit => limit >= s_intervalMin).Min();
    }

    private async Task ExpireQuarantineAsync(CancellationToken cancellationToken)
    {
        var now = time.GetUtcNow();
        while (await store.ListExpiredAsync(now, BatchRows, cancellationToken) is { IsEmpty: false } expired
            && await rows.ExpireAsync(expired, "expired in the quarantine"))
        {
            await store.DeleteAsync(expired, cancellationToken);
            metrics.Quarantine("expired", expired.Length);
            PolicyLog.JunkExpired(log, expired.Length, "quarantine");
        }

        if (size.Rows > 0)
        {
            await store.DeleteOrphansAsync(now, cancellationToken);
        }

        await rows.RecountAsync(cancellationToken);
    }

    private async Task ExpireHeldAsync(CancellationToken cancellationToken)
    {
        var before = time.GetUtcNow() - options.Lifetime;
        while (await store.ListHeldJunkAsync(before, BatchRows, cancellationToken) is { IsEmpty: false } expired
            && await rows.ExpireAsync(expired, "held junk expired in the queue"))
        {
            metrics.HeldJunkExpired(expired.Length);
            PolicyLog.JunkExpired(log, expired.Length, "queue");
        }
    }
}
