using MailCluster.Actors.Jobs;
using MailCluster.Storage.Stores.Domains.Certificates;

namespace MailCluster.Frontend.Certificates;

/// <summary>The background jobs for ACME.</summary>
/// <param name="refreshServed">Updates the certificates that the listeners serve.</param>
internal sealed class AcmeService(
    AcmeSettings settings, CertificateSubjects subjects, CertificateStore store,
    AcmeAccountStore accounts, CertificateWorker worker, Func<CancellationToken, Task> refreshServed,
    AcmeMetrics metrics, TimeProvider time, ILogger<AcmeService> log)
{
    /// <summary>In a cluster, the certificate of a node's own name outlasts an outage of that node.</summary>
    private static readonly TimeSpan UnusedHostLifetime = TimeSpan.FromDays(7);

    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    /// <summary>A node that starts sends no notice about its names, so the due rows are read this often.</summary>
    private static readonly TimeSpan OrderInterval = TimeSpan.FromSeconds(5);

    private volatile bool _hasHosts;

    public Job[] CreateJobs()
    {
        Job orders = new("certificate-orders", JobScope.Cluster, OrderInterval, (_, stop) => OrderAsync(stop))
        {
            Trigger = JobTrigger.AnyChange, HasOutsideEffects = true,
            LogFailure = Log("looking for certificates that are due"),
        };
        Job counts = new(
            "certificate-metrics", JobScope.Node, Minute,
            (_, stop) => _hasHosts ? metrics.CountNamesAsync(store, accounts, time, stop)
                : Task.FromResult(JobStep.Done))
        {
            Trigger = JobTrigger.AnyChange, IsThrottled = true, LogFailure = Log("counting certificates"),
        };
        worker.Stepped += WakeBoth;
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
        return await subjects.FollowDomainsAsync(time.GetUtcNow(), stop) ? JobStep.More() : JobStep.DoneFor(wait);
    }
}
