using System.Globalization;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Domains.HostedRouting;
using MailCluster.Remote.Signing;
using MailCluster.Shared.Sending;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Admin.Domains.DnsRecords;

/// <summary>Looks up whether the MX records of hosted domains lead to this host, and stores the results.</summary>
/// <param name="services">Provides the resolver, which is created at the first lookup.</param>
internal sealed class MxMonitor(
    ISqlEngine engine, IDirectoryStore directory, DomainRouter router, IServiceProvider services, TimeProvider time)
{
    private const int DomainsPerBatch = 20;
    private const string Right = "right";
    private const string Unknown = "unknown";

    /// <summary>A list waits for its lookups, and a tenant's name server may never answer.</summary>
    public static readonly TimeSpan ListTimeout = TimeSpan.FromSeconds(2);

    public static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan RightLifetime = TimeSpan.FromHours(12);

    /// <summary>This is short, so that a warning goes soon after the record has been published.</summary>
    private static readonly TimeSpan OtherLifetime = TimeSpan.FromMinutes(5);

    public MxStateStore States { get; } = new(engine);

    public Job CreateJob() => new("mx-check", JobScope.Cluster, TimeSpan.FromHours(6), RunBatchAsync)
    {
        FirstDelay = TimeSpan.FromMinutes(20),
    };

    /// <summary>Returns the domains in the same order, after looking up those whose result is too old.</summary>
    public async Task<MxState[]> CheckAsync(
        IReadOnlyList<MxState> domains, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var now = time.GetUtcNow();
        var lookups = domains.Select(domain => RefreshAsync(domain, now, timeout));
        var states = await Task.WhenAll(lookups).WaitAsync(cancellationToken);
        if (states.Except(domains).ToArray() is [_, ..] changed)
        {
            try
            {
                await States.SetAsync(changed, cancellationToken);
            }
            catch (StoreUnavailableException)
            {
                // The overview must open on a full disk. The next check stores the results.
            }
        }

        return states;
    }

    private static bool IsAsWanted(string? state) => state is Right or RoutingRequest.Gateway or RoutingRequest.Remote;

    private async Task<MxState> RefreshAsync(MxState domain, DateTimeOffset now, TimeSpan timeout)
    {
        var lifetime = IsAsWanted(domain.State) ? RightLifetime : OtherLifetime;
        if (now - domain.Checked < lifetime)
        {
            return domain;
        }

        var hasWarning = domain.State is not null && !IsAsWanted(domain.State);
        var withoutAnswer = hasWarning ? domain.State : Unknown;
        return domain with { State = await LookUpAsync(domain.Name, timeout) ?? withoutAnswer, Checked = now };
    }

    /// <summary>Returns null if DNS fails, so that an earlier warning stays.</summary>
    private async Task<string?> LookUpAsync(string domain, TimeSpan timeout)
    {
        var (records, hosts) = (services.GetRequiredService<DomainRecords>(), services.GetRequiredService<MailHosts>());
        using var deadline = new CancellationTokenSource(timeout, time);
        try
        {
            var state = await records.CheckReceivingAsync(domain, hosts, deadline.Token);
            if (state == RecordState.Different
                && await directory.FindDomainAsync(domain, deadline.Token) is { Routing: var routing }
                && !RoutedRecords.WantsOwnMx(routing))
            {
                return RoutingChoices.NameOf(routing);
            }

            return state == RecordState.Unknown ? null : state.ToString().ToLowerInvariant();
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }

    private async Task<JobStep> RunBatchAsync(string position, CancellationToken cancellationToken)
    {
        var before = position.Length == 0 ? long.MaxValue : long.Parse(position, CultureInfo.InvariantCulture);
        var domains = await States.ListAsync(null, onlyWrong: false, before, DomainsPerBatch, cancellationToken);
        await router.RefreshAsync(domains.Select(static domain => domain.Name), cancellationToken);
        await CheckAsync(domains, CheckTimeout, cancellationToken);
        return domains.Length < DomainsPerBatch ? JobStep.Done
            : JobStep.More(domains[^1].Domain.Value.ToString(CultureInfo.InvariantCulture), TimeSpan.FromSeconds(1));
    }
}
