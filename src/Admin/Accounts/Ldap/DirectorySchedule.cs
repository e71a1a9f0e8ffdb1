using MailCluster.Actors.Cluster;
using MailCluster.Actors.Jobs;
using MailCluster.Admin.Operations;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Storage.Stores.Accounts.Ldap;

namespace MailCluster.Admin.Accounts.Ldap;

/// <summary>
/// Starts the syncs that are due. Tenants are divided among the shards, so the syncs of many tenants use all nodes. It
/// reads the store when a sync is due and when the settings change.
/// </summary>
/// <param name="sync">A function, so that a host without directories never creates the LDAP client.</param>
internal sealed class DirectorySchedule(
    TenantDirectoryStore store, Func<DirectorySync> sync, DirectoryMetrics metrics, TimeProvider time,
    ILogger<DirectorySchedule> log, IShardHomes? owners = null)
{
    /// <summary>The rest of <see cref="DirectorySync.RunningMax"/> is left to administrators.</summary>
    private const int RunningMax = DirectorySync.RunningMax / 2;

    /// <summary>The earliest syncs that are read, which include those of other nodes.</summary>
    private const int PageRows = 256;

    /// <summary>The wait after a sync could not start, for example because an administrator is running one.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan FailureDelay = TimeSpan.FromMinutes(1);

    private readonly Dictionary<TenantId, Task> _running = [];
    private Job? _job;

    public Job CreateJob() => _job = new("directory-sync", JobScope.Shard, Job.IdleInterval, StartDueAsync)
    {
        Trigger = JobTrigger.Settings, HasOutsideEffects = true, IsThrottled = true,
    };

    /// <summary>Reads the schedule again.</summary>
    public void Wake() => _job?.Wake();

    private async Task<JobStep> StartDueAsync(string position, CancellationToken stop)
    {
        foreach (var (tenant, _) in _running.Where(static run => run.Value.IsCompleted).ToList())
        {
            _ = _running.Remove(tenant);
        }

        metrics.Failing = await store.CountFailingAsync(stop);
        var schedule = await store.ListScheduleAsync(PageRows, stop);

        // A sync on another node sends no notice, although it changes the schedule and the number of failures.
        var next = schedule.Length == PageRows ? RetryDelay
            : metrics.Failing > 0 || !schedule.IsEmpty ? FailureDelay
            : Job.IdleInterval;
        foreach (var (tenant, due) in schedule.Where(row => IsOwn(row.Tenant)))
        {
            if (due - time.GetUtcNow() is { Ticks: > 0 } wait)
            {
                return JobStep.DoneFor(wait > FailureDelay ? FailureDelay : wait + TimeSpan.FromMilliseconds(1));
            }

            if (_running.Count < RunningMax && !_running.ContainsKey(tenant))
            {
                _running[tenant] = SyncAsync(tenant, stop);
                _ = _running[tenant].ContinueWith(_ => Wake(), TaskScheduler.Default);
            }
        }

        return JobStep.DoneFor(next);
    }

    private bool IsOwn(TenantId tenant) =>
        owners is null || owners.Find(new ShardId(0, new MailboxId(tenant.Value).Shard)).Kind == HomeKind.Here;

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
