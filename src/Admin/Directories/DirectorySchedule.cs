using System.Threading.Channels;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Shared;
using MailCluster.Storage.Stores;

namespace MailCluster.Admin.Directories;

/// <summary>
/// Starts the syncs that are due. Every node runs a schedule, and the claim in the store decides which node syncs. It
/// reads the store when a sync is due and when the settings change, so a host without directories is never polled.
/// </summary>
/// <param name="sync">A function, so that a host without directories never creates the LDAP client.</param>
internal sealed class DirectorySchedule(
    TenantDirectoryStore store, IDirectoryStore directory, Func<DirectorySync> sync, DirectoryMetrics metrics,
    TimeProvider time, ILogger<DirectorySchedule> log) : IAsyncDisposable
{
    /// <summary>The rest of <see cref="DirectorySync.RunningMax"/> is left to administrators.</summary>
    private const int RunningMax = DirectorySync.RunningMax / 2;

    /// <summary>The wait after a sync could not start, for example because another node had claimed it first.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan FailureDelay = TimeSpan.FromMinutes(1);

    private readonly Channel<bool> _wake =
        Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });

    private readonly Dictionary<TenantId, Task> _running = [];
    private readonly CancellationTokenSource _stop = new();
    private Task _loop = Task.CompletedTask;

    public void Start()
    {
        directory.Changed += OnChanged;
        // SQLite reads complete on the calling thread, and the start of the node must not wait for them.
        _loop = Task.Run(() => RunAsync(_stop.Token));
    }

    /// <summary>Reads the schedule again.</summary>
    public void Wake() => _wake.Writer.TryWrite(true);

    public async ValueTask DisposeAsync()
    {
        directory.Changed -= OnChanged;
        await _stop.CancelAsync();
        await _loop;
        _stop.Dispose();
    }

    // Directory settings and tenants belong to no single domain.
    private void OnChanged(string domain)
    {
        if (domain.Length == 0)
        {
            Wake();
        }
    }

    private async Task RunAsync(CancellationToken stop)
    {
        using var timer = time.CreateTimer(_ => Wake(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        try
        {
            while (true)
            {
                _ = timer.Change(await StartDueAsync(stop), Timeout.InfiniteTimeSpan);
                _ = await _wake.Reader.ReadAsync(stop);
            }
        }
        catch (OperationCanceledException)
        {
            // The node is stopping.
        }
    }

    /// <returns>The time until the next sync.</returns>
    private async Task<TimeSpan> StartDueAsync(CancellationToken stop)
    {
        foreach (var (tenant, _) in _running.Where(static run => run.Value.IsCompleted).ToList())
        {
            _ = _running.Remove(tenant);
        }

        try
        {
            metrics.Failing = await store.CountFailingAsync(stop);

            // A sync on another node sends no notice, so a failure is read again until it has been fixed.
            var next = metrics.Failing > 0 ? FailureDelay : Timeout.InfiniteTimeSpan;
            foreach (var (tenant, due) in await store.ListScheduleAsync(RunningMax + 1, stop))
            {
                if (due - time.GetUtcNow() is { Ticks: > 0 } wait)
                {
                    return metrics.Failing > 0 && wait > next ? next : wait + TimeSpan.FromMilliseconds(1);
                }

                if (_running.Count < RunningMax && !_running.ContainsKey(tenant))
                {
                    _running[tenant] = SyncAsync(tenant, stop);
                    _ = _running[tenant].ContinueWith(_ => Wake(), TaskScheduler.Default);
                }
            }

            return next;
        }
        catch (StoreUnavailableException)
        {
            // The store reports its own outage.
            return FailureDelay;
        }
    }

    private async Task SyncAsync(TenantId tenant, CancellationToken stop)
    {
        var delay = TimeSpan.Zero;
        try
        {
            if ((await sync().RunAsync(Caller.Job("directory sync"), tenant, new(), isScheduled: true)).IsRefused)
            {
                delay = RetryDelay;
            }
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            DirectoryLog.ScheduleFailed(log, e);
            delay = FailureDelay;
        }

        await Task.Delay(delay, time, stop);
    }
}
