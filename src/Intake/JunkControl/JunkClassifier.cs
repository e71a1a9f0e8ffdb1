using System.Collections.Concurrent;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.JunkControl;
using MailCluster.Shared;
using MailCluster.Shared.Learning;
using MailCluster.Storage.Stores.Filters.Learning;

namespace MailCluster.Intake.JunkControl;

/// <param name="Model">Null until the classifier has learned enough.</param>
internal sealed record LoadedModel(JunkModelState State, JunkModel? Model, RescueRates Rates);

/// <summary>Holds this node's copy of the classifier's model, and counts the mail that it files or passes.</summary>
internal sealed class JunkClassifier(
    JunkOptions options, JunkModelStore store, FilingStore filings, SenderVolumeStore volumes)
{
    /// <summary>The mail of further senders is not counted until these counts are stored.</summary>
    private const int SendersMax = 20_000;

    private const int BatchSenders = 500;

    private readonly ConcurrentDictionary<JunkSender, long> _passed = [];

    /// <summary>A crash or a failed write loses these counts, which can only raise a threshold.</summary>
    private readonly ConcurrentDictionary<TenantId, long> _filed = [];

    private volatile LoadedModel? _loaded;

    /// <summary>Null while the classifier is off.</summary>
    public LoadedModel? Loaded => _loaded;

    public Job[] CreateJobs() => !options.Classifies ? [] :
    [
        new("junk-model", JobScope.Node, options.PollInterval, async (_, stop) =>
        {
            await LoadAsync(stop);
            return JobStep.Done;
        }),
    ];

    public void CountFiled(TenantId tenant, int copies) => _filed.AddOrUpdate(tenant, copies, (_, sum) => sum + copies);

    public void CountPassed(JunkSender sender, int copies)
    {
        if (sender.IsProved && copies > 0 && (_passed.ContainsKey(sender) || _passed.Count < SendersMax))
        {
            _passed.AddOrUpdate(sender, copies, (_, sum) => sum + copies);
            _passed.AddOrUpdate(sender.WholeDomain(), copies, (_, sum) => sum + copies);
        }
    }

    /// <summary>Stores the counts of passed mail. A failed write loses one batch of them.</summary>
    public async Task SaveVolumesAsync(CancellationToken cancellationToken)
    {
        foreach (var senders in _passed.Keys.Chunk(BatchSenders))
        {
            var counts = senders.ToDictionary(
                static sender => sender, sender => _passed.TryRemove(sender, out var count) ? count : 0);
            await volumes.AddAsync(counts, cancellationToken);
        }
    }

    /// <summary>Stores the counts, and loads a changed model. A rescue changes it, so the rates are read too.</summary>
    public async Task LoadAsync(CancellationToken cancellationToken)
    {
        var counts = _filed.Keys.ToDictionary(
            static tenant => tenant, tenant => new Filings(_filed.TryRemove(tenant, out var count) ? count : 0, 0));
        if (counts.Count > 0)
        {
            await filings.AddAsync(counts, cancellationToken);
        }

        await SaveVolumesAsync(cancellationToken);
        var state = await store.ReadStateAsync(cancellationToken);
        if (state != _loaded?.State)
        {
            _loaded = new(
                state, await store.ReadAsync(cancellationToken),
                await filings.ReadRatesAsync(options.Threshold, cancellationToken));
        }
    }
}
