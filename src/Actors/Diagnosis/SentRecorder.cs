using MailCluster.Shared;

namespace MailCluster.Actors.Diagnosis;

internal readonly record struct SentCount(TenantId Tenant, DateOnly Day, long Recipients);

/// <summary>
/// Counts each tenant's recipients that other servers have accepted, for the usage by day. The counts of a minute are
/// written together, so a crash loses the last minute.
/// </summary>
internal sealed class SentRecorder : IAsyncDisposable
{
    /// <summary>Further tenants are not counted until the next write has succeeded.</summary>
    private const int WaitingMax = 200_000;
    private const int RowsPerWrite = 500;

    private readonly Lock _gate = new();
    private readonly Dictionary<(TenantId Tenant, DateOnly Day), long> _waiting = [];
    private readonly Func<SentCount[], Task> _store;
    private readonly TimeProvider _time;
    private readonly DelayedWrite _write;

    public SentRecorder(Func<SentCount[], Task> store, TimeProvider time)
    {
        (_store, _time) = (store, time);
        _write = new DelayedWrite(WriteAsync, time);
    }

    public void Count(TenantId tenant)
    {
        Add((tenant, DateOnly.FromDateTime(_time.GetUtcNow().UtcDateTime)), 1);
        _write.Changed();
    }

    public Task FlushAsync() => _write.FlushAsync();

    public ValueTask DisposeAsync() => _write.DisposeAsync();

    private void Add((TenantId, DateOnly) key, long more)
    {
        lock (_gate)
        {
            if ((_waiting.Remove(key, out var count) || _waiting.Count < WaitingMax) && count + more > 0)
            {
                _waiting[key] = count + more;
            }
        }
    }

    private async Task WriteAsync()
    {
        SentCount[] counts;
        lock (_gate)
        {
            counts = [.. _waiting.Select(static one => new SentCount(one.Key.Tenant, one.Key.Day, one.Value))];
        }

        // The order makes all nodes lock the rows in the same sequence.
        foreach (var some in counts.OrderBy(static one => (one.Day, one.Tenant.Value)).Chunk(RowsPerWrite))
        {
            await _store(some);
            Array.ForEach(some, one => Add((one.Tenant, one.Day), -one.Recipients));
        }
    }
}
