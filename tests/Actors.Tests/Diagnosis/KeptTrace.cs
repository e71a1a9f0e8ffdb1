using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Shared;
using MailCluster.Shared.Tracing;

namespace MailCluster.Actors.Tests.Diagnosis;

/// <summary>An in-memory trace store that can be made unavailable.</summary>
internal sealed class KeptTrace : ITraceStore
{
    private readonly SortedDictionary<long, TraceBlock> _blocks = [];

    public bool IsUnavailable { get; set; }

    /// <summary>The events, in the order in which they were added.</summary>
    public TraceEvent[] Events
    {
        get
        {
            var events = new List<TraceEvent>();
            foreach (var block in _blocks.Values)
            {
                if (!TracePacking.TryRead(block, TraceFilter.All, (_, what) => events.Add(what)))
                {
                    throw new InvalidOperationException("What was packed cannot be unpacked.");
                }
            }

            return [.. events];
        }
    }

    public Task WriteAsync(
        ImmutableArray<TraceBlock> blocks, int month, ImmutableArray<KeyValuePair<long, MailTraffic>> traffic,
        CancellationToken cancellationToken)
    {
        if (IsUnavailable)
        {
            throw new StoreUnavailableException("away");
        }

        foreach (var block in blocks)
        {
            _blocks[block.Id] = block;
        }

        return Task.CompletedTask;
    }

    public ValueTask<ImmutableArray<TraceBlockKeys>> ListAsync(
        long from, long before, int limit, CancellationToken cancellationToken) => throw new NotSupportedException();

    public ValueTask<ImmutableArray<TraceBlock>> ReadAsync(
        ImmutableArray<long> ids, CancellationToken cancellationToken) => throw new NotSupportedException();

    public Task<bool> TrimAsync(long before, long eventsMax, CancellationToken cancellationToken) =>
        Task.FromResult(false);

    public ValueTask<StoredMessage?> FindMessageAsync(BodyId message, CancellationToken cancellationToken) =>
        throw new NotSupportedException();
}
