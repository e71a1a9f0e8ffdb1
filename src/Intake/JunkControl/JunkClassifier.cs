using System.Buffers;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Storage;
using MailCluster.Messages;
using MailCluster.Remote;
using MailCluster.Shared.Learning;
using MailCluster.Storage.Stores.Learning;

namespace MailCluster.Intake.JunkControl;

/// <summary>Holds this node's copy of the classifier's model, and judges messages with it.</summary>
/// <param name="resultsName">Our name in Authentication-Results fields.</param>
internal sealed class JunkClassifier(JunkOptions options, JunkModelStore store, IBodyStore bodies, string resultsName)
{
    private volatile Loaded? _loaded;

    /// <summary>Null while the classifier is off or has not learned enough.</summary>
    public JunkModel? Model => _loaded?.Model;

    public Job[] CreateJobs() => !options.Classifies ? [] :
    [
        new("junk-model", JobScope.Node, options.PollInterval, async (_, stop) =>
        {
            await LoadAsync(stop);
            return JobStep.Done;
        }),
    ];

    public async Task LoadAsync(CancellationToken cancellationToken)
    {
        var state = await store.ReadStateAsync(cancellationToken);
        if (state != _loaded?.State)
        {
            _loaded = new(state, await store.ReadAsync(cancellationToken));
        }
    }

    /// <returns>Null if the model does not judge the mail of this reader.</returns>
    /// <exception cref="StoreUnavailableException">The message cannot be read.</exception>
    public async ValueTask<int?> ScoreAsync(IOctets message, JunkReader reader, CancellationToken cancellationToken) =>
        _loaded is { Model: { } model, State.Seed: var seed } && model.Audience.Includes(reader)
            ? model.Score(await ReadFeaturesAsync(message, seed, cancellationToken), reader) : null;

    /// <exception cref="StoreUnavailableException">The message cannot be read.</exception>
    public async ValueTask<uint[]> ReadFeaturesAsync(IOctets message, long seed, CancellationToken cancellationToken)
    {
        var length = (int)Math.Min(message.Length, JunkFeatures.OctetsMax);
        var buffer = ArrayPool<byte>.Shared.Rent(length);
        try
        {
            var count = await message.ReadAsync(0, buffer.AsMemory(0, length), cancellationToken);
            return await JunkFeatures.ReadAsync(bodies, buffer.AsMemory(0, count), seed, resultsName);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    private sealed record Loaded(JunkModelState State, JunkModel? Model);
}
