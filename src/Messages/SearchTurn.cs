using MailCluster.Actors.Runtime;
using MailCluster.Shared;

namespace MailCluster.Messages;

/// <summary>
/// Bounds the threads of one tenant's searches. A search holds one of the tenant's slots for a short time and then
/// queues up again, so a long search delays a short one only briefly.
/// </summary>
internal sealed class SearchTurn(KeyedSlots<TenantId> slots, TenantId tenant, TimeProvider time) : IDisposable
{
    public static readonly int SlotsPerTenant = Math.Max(3, Environment.ProcessorCount / 2);

    public static readonly TimeSpan Length = TimeSpan.FromMilliseconds(20);

    private long _since = time.GetTimestamp();
    private bool _hasSlot;

    /// <summary>Waits for the next turn if this one is over. The first turn needs no slot.</summary>
    public async ValueTask RenewAsync()
    {
        if (time.GetElapsedTime(_since) >= Length)
        {
            Dispose();
            await slots.EnterAsync(tenant, CancellationToken.None).ConfigureAwait(false);
            _hasSlot = true;

            // Work that is queued for the thread pool goes first.
            await Task.Yield();
            _since = time.GetTimestamp();
        }
    }

    public void Dispose()
    {
        if (_hasSlot)
        {
            _hasSlot = false;
            slots.Leave(tenant);
        }
    }
}
