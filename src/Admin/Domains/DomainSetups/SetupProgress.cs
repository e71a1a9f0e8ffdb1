using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Domains.DnsRecords;
using MailCluster.Remote.Signing;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Admin.Domains.DomainSetups;

/// <summary>Stores the progress of setups, also of those whose page nobody opens.</summary>
/// <param name="services">Provides the DNS check, which is created for the first domain that needs it.</param>
internal sealed class SetupProgress(DomainSetupStore store, IServiceProvider services, TimeProvider time)
{
    private const int DomainsPerBatch = 10;

    /// <summary>The job runs some time after "mx-check", whose results it reads.</summary>
    public Job CreateJob() => new("domain-setups", JobScope.Cluster, TimeSpan.FromHours(6), RunBatchAsync)
    {
        FirstDelay = TimeSpan.FromMinutes(40),
    };

    /// <summary>Stores the result of a DNS check, and ends the setup if the domain receives mail.</summary>
    /// <param name="isSendingPublished">Null keeps the last result.</param>
    public async Task<DomainSetup> SaveAsync(DomainSetup setup, bool? isSendingPublished, CancellationToken cancel)
    {
        try
        {
            if (isSendingPublished is { } found && found != setup.Facts.HasFlag(SetupFacts.SendingPublished))
            {
                setup = setup with { Facts = setup.Facts ^ SetupFacts.SendingPublished };
                await store.SetSendingAsync(setup.Domain, found, cancel);
            }

            if (setup.IsInSetup && SetupSteps.ReceivesMail(setup))
            {
                await store.EndAsync(setup.Domain, cancel);
            }
        }
        catch (StoreUnavailableException)
        {
            // The page must open on a full disk. The next check stores the results.
        }

        return setup;
    }

    private async Task<JobStep> RunBatchAsync(string position, CancellationToken cancel)
    {
        var setups = await store.ListAsync(null, StuckPosition.Parse(position)?.Domain, DomainsPerBatch, cancel);
        var waiting = setups.Where(static setup => SetupSteps.NextOf(setup) == SetupSteps.Sending).ToList();
        await Task.WhenAll(waiting.Select(setup => CheckSendingAsync(setup, cancel)));
        foreach (var setup in setups.Except(waiting))
        {
            _ = await SaveAsync(setup, null, cancel);
        }

        if (setups.Length < DomainsPerBatch)
        {
            return JobStep.Done;
        }

        return JobStep.More(StuckPosition.After(setups[^1]), TimeSpan.FromSeconds(waiting.Count));
    }

    private async Task CheckSendingAsync(DomainSetup setup, CancellationToken cancel)
    {
        if (await services.GetRequiredService<IDirectoryStore>().FindDomainAsync(setup.Name, cancel) is not { } domain)
        {
            return;
        }

        using var deadline = new CancellationTokenSource(MxMonitor.CheckTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancel);
        try
        {
            var records = await services.GetRequiredService<ExpectedRecords>().CheckAsync(domain, either.Token);
            var required = records.Where(static record => !record.IsOptional())
                .Select(static record => ((string?)record.Purpose(), record.State));
            _ = await SaveAsync(setup, SetupSteps.IsSendingPublished(required), cancel);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            // A silent name server must not hold up the other domains.
        }
    }
}
