using MailCluster.Actors.Jobs;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Certificates;

namespace MailCluster.Frontend.Certificates;

/// <summary>The background jobs for ACME.</summary>
/// <param name="refreshServed">Updates the certificates that the listeners serve.</param>
internal sealed class AcmeService(
    ISqlEngine engine, AcmeSettings settings, CertificateSubjects subjects, CertificateStore store,
    AcmeAccountStore accounts, CertificateWorker worker, Func<CancellationToken, Task> refreshServed,
    AcmeMetrics metrics, TimeProvider time, ILogger<AcmeService> log)
{
    /// <summary>In a cluster, the certificate of a node's own name outlasts an outage of that node.</summary>
    private static readonly TimeSpan UnusedHostLifetime = TimeSpan.FromDays(7);

    /// <summary>The domains are compared again only after this many times the duration of the last time.</summary>
    private const int FollowPauseFactor = 20;

    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    /// <summary>A node that starts sends no notice about its names, so the due rows are read this often.</summary>
    private static readonly TimeSpan OrderInterval = TimeSpan.FromSeconds(5);

    private volatile bool _hasHosts;
    private int _changes = 1;
    private int _followedChanges;
    private long _followed;
    private TimeSpan _followPause;

    public Job[] CreateJobs()
    {
        Job orders = new("certificate-orders", JobScope.Cluster, OrderInterval, (_, stop) => OrderAsync(stop))
        {
            HasOutsideEffects = true, LogFailure = Log("looking for certificates that are due"),
        };
        Job counts = new(
            "certificate-metrics", JobScope.Node, Minute,
            (_, stop) => _hasHosts ? metrics.CountNamesAsync(store, accounts, time, stop)
                : Task.FromResult(JobStep.Done))
        {
            Trigger = JobTrigger.AnyChange, IsThrottled = true, LogFailure = Log("counting certificates"),
        };
        worker.Stepped += WakeBoth;
        engine.DirectoryChanged += _ =>
        {
            Interlocked.Increment(ref _changes);
            orders.Wake();
        };
        return
        [
            orders, counts,
            new("certificate-list", JobScope.Node, Job.IdleInterval, (_, stop) => RefreshAsync(stop))
            {
                Trigger = JobTrigger.AnyChange, IsThrottled = true,
                LogFailure = Log("reading the list of certificates"),
            },
            new("certificate-hosts", JobScope.Node, Job.IdleInterval, (_, stop) => KeepHostsAsync(WakeBoth, stop))
            {
                LogFailure = Log("recording the host's names"),
            },
        ];

        void WakeBoth()
        {
            orders.Wake();
            counts.Wake();
        }
    }

    private Action<Exception> Log(string what) => failure => AcmeLog.JobFailed(log, what, failure);

    private async Task<JobStep> RefreshAsync(CancellationToken stop)
    {
        await refreshServed(stop);
        return JobStep.Done;
    }

    private async Task<JobStep> KeepHostsAsync(Action recorded, CancellationToken stop)
    {
        var now = time.GetUtcNow();
        await subjects.KeepHostsAsync(
            settings.HostNames, now, settings.IsCluster ? now - UnusedHostLifetime : now, stop);
        if (!_hasHosts)
        {
            await accounts.OpenAsync(settings.Fingerprint, now, stop);
            _hasHosts = true;
            recorded();
        }

        return JobStep.Done;
    }

    private async Task<JobStep> OrderAsync(CancellationToken stop)
    {
        // A domain's names are compared with the host's, so those are recorded first.
        if (!_hasHosts)
        {
            return JobStep.Done;
        }

        // Renewals go first, so that they continue even if the domains cannot be compared.
        var wait = await worker.StartDueAsync(stop);
        var changes = Volatile.Read(ref _changes);
        if (changes == _followedChanges)
        {
            return JobStep.DoneFor(wait);
        }

        if (_followPause - time.GetElapsedTime(_followed) is { Ticks: > 0 } left)
        {
            return JobStep.DoneFor(left < wait ? left : wait);
        }

        _followed = time.GetTimestamp();
        await subjects.FollowDomainsAsync(time.GetUtcNow(), stop);
        var pause = time.GetElapsedTime(_followed) * FollowPauseFactor;
        (_followedChanges, _followPause) = (changes, pause < OrderInterval ? pause : OrderInterval);
        return JobStep.More();
    }
}
