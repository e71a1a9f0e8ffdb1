using System.Security.Cryptography;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Domains.DnsRecords;
using MailCluster.Admin.Operations;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Outbound.Dkim;

namespace MailCluster.Admin.Outbound.Dkim;

/// <summary>Looks for the records of pending DKIM keys, so that signing starts without anybody asking.</summary>
/// <param name="services">Provides the resolver, which is created at the first lookup.</param>
internal sealed class DkimActivation(ISqlEngine engine, IServiceProvider services, TimeProvider time)
{
    private const int DomainsPerRead = 500;
    private const int LookupsPerBatch = 10;

    // A position is one of these letters, followed by the last domain that was handled.
    private const char AllKeys = 'a';
    private const char NewKeys = 'n';

    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(15);

    /// <summary>Most records are published in the first days or never, so older keys are looked up seldom.</summary>
    private static readonly TimeSpan NewKeyAge = TimeSpan.FromDays(3);

    private static readonly TimeSpan OldKeyInterval = TimeSpan.FromHours(6);

    private static readonly Caller JobCaller = Caller.Job("DKIM activation");

    private readonly DkimRotationStore _keys = new(engine);
    private DateTimeOffset _oldKeysDue;

    public Job CreateJob() =>
        new("dkim-activation", JobScope.Cluster, Interval, RunBatchAsync) { FirstDelay = Interval };

    private async Task<JobStep> RunBatchAsync(string position, CancellationToken cancellationToken)
    {
        var now = time.GetUtcNow();
        var (kind, after) = position is [var first, .. var rest]
            ? (first, rest) : (now < _oldKeysDue ? NewKeys : AllKeys, "");
        var domains = await _keys.ListDomainsAsync(after, DomainsPerRead, cancellationToken);
        if (domains.IsEmpty)
        {
            _oldKeysDue = kind == AllKeys ? now + OldKeyInterval : _oldKeysDue;
            return JobStep.Done;
        }

        var since = kind == AllKeys ? DateTimeOffset.UnixEpoch : now - NewKeyAge;
        var due = domains.Where(domain => domain.NewestInactive > since).Take(LookupsPerBatch).ToArray();
        var activated = await Task.WhenAll(due.Select(domain => ActivateAsync(domain.Name, cancellationToken)));

        // Each activated key makes all nodes reload their settings.
        return JobStep.More(
            kind + (due.Length == LookupsPerBatch ? due[^1] : domains[^1]).Name,
            TimeSpan.FromSeconds(due.Length == 0 ? 0 : 1 + activated.Sum()));
    }

    /// <summary>Skips a domain whose name server is silent or whose key is unreadable, until the next run.</summary>
    private async Task<int> ActivateAsync(string name, CancellationToken cancellationToken)
    {
        using var deadline = new CancellationTokenSource(MxMonitor.CheckTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        try
        {
            var domain = await services.GetRequiredService<IDirectoryStore>().FindDomainAsync(name, either.Token);
            return domain is null ? 0 : await services.GetRequiredService<DkimKeyring>()
                .ActivatePublishedAsync(JobCaller, domain, null, either.Token);
        }
        catch (Exception thrown) when (thrown is CryptographicException or OperationCanceledException
            && !cancellationToken.IsCancellationRequested)
        {
            return 0;
        }
    }
}
