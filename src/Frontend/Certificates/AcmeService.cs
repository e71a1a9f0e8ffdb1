using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Certificates;

namespace MailCluster.Frontend.Certificates;

/// <summary>Runs the background work for ACME, and passes the store's change notices to it.</summary>
/// <param name="refreshServed">Updates the certificates that the listeners serve.</param>
internal sealed class AcmeService(
    ISqlEngine engine, AcmeSettings settings, CertificateSubjects subjects, CertificateStore store,
    AcmeAccountStore accounts, CertificateWorker worker, Func<CancellationToken, Task> refreshServed,
    AcmeMetrics metrics, TimeProvider time, ILogger<AcmeService> log) : IAsyncDisposable
{
    /// <summary>In a cluster, the certificate of a node's own name outlasts an outage of that node.</summary>
    private static readonly TimeSpan UnusedHostLifetime = TimeSpan.FromDays(7);

    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly CancellationTokenSource _stop = new();
    private Task _running = Task.CompletedTask;

    /// <summary>Returns at once, so that the start of the node does not wait for the store or the CA.</summary>
    public void Start() => _running = Task.Run(() => RunAsync(_stop.Token));

    public async ValueTask DisposeAsync()
    {
        if (!_stop.IsCancellationRequested)
        {
            await _stop.CancelAsync();
            await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _stop.Dispose();
        }
    }

    private async Task RunAsync(CancellationToken cancellationToken)
    {
        var prepared = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var index = new BackgroundRefresh("reading the list of certificates", refreshServed, Hour, time, log);
        var counts = new BackgroundRefresh(
            "counting certificates", stop => metrics.CountNamesAsync(store, accounts, time, stop), Minute, time, log);
        var hosts = new BackgroundRefresh("recording the host's names", KeepHostsAsync, Hour, time, log);
        var domains = new BackgroundRefresh("looking for new domains", FollowDomainsAsync, Hour, time, log);
        worker.Stepped += counts.Request;
        engine.DirectoryChanged += OnChanged;
        try
        {
            await Task.WhenAll(
                index.RunAsync(cancellationToken), hosts.RunAsync(cancellationToken), AfterAsync(domains.RunAsync),
                AfterAsync(worker.RunAsync), AfterAsync(counts.RunAsync));
        }
        finally
        {
            engine.DirectoryChanged -= OnChanged;
        }

        void OnChanged(string domain)
        {
            index.Request();
            domains.Request();
        }

        // A domain's names are compared with the host's, so those are recorded first.
        async Task AfterAsync(Func<CancellationToken, Task> run)
        {
            await prepared.Task.WaitAsync(cancellationToken);
            await run(cancellationToken);
        }

        async Task KeepHostsAsync(CancellationToken stop)
        {
            var now = time.GetUtcNow();
            await subjects.KeepHostsAsync(
                settings.HostNames, now, settings.IsCluster ? now - UnusedHostLifetime : now, stop);
            if (!prepared.Task.IsCompleted)
            {
                await accounts.OpenAsync(settings.Fingerprint, now, stop);
                prepared.SetResult();
            }
        }

        async Task FollowDomainsAsync(CancellationToken stop)
        {
            await subjects.FollowDomainsAsync(time.GetUtcNow(), stop);
            worker.Wake();
        }
    }
}
