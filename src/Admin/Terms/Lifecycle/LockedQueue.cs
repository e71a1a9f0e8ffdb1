using System.Collections.Immutable;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Outbound.Queue;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Terms.Lifecycle;

/// <summary>Ends the wait of a tenant's <see cref="LockedMail"/>.</summary>
internal sealed class LockedQueue(LockedQueueStore store, QueueWrites writes, HeldForwards forwards)
{
    private const int BatchRows = 500;

    /// <summary>Retries the copies now. This only saves time, because every attempt checks the locks.</summary>
    public async Task ResumeAsync(TenantId tenant, CancellationToken cancellationToken)
    {
        await ResumeAsync(after => store.ListAsync(tenant, after, BatchRows, cancellationToken));
        if (tenant != default)
        {
            await ResumeAsync(after => store.ListPassingAsync(tenant, after, BatchRows, cancellationToken));
        }
    }

    /// <returns>False if the tenant had no queued mail.</returns>
    public async Task<bool> EraseBatchAsync(TenantId tenant, CancellationToken cancellationToken)
    {
        var rows = await store.ListAsync(tenant, default, BatchRows, cancellationToken);
        if (rows.IsEmpty)
        {
            rows = await store.ListPassingAsync(tenant, default, BatchRows, cancellationToken);
        }

        await writes.EraseAsync(tenant, rows);
        return !rows.IsEmpty;
    }

    private async Task ResumeAsync(Func<SpoolId, ValueTask<ImmutableArray<SpoolRow>>> listAfter)
    {
        var reason = LockedMail.Reply.ToString();
        ImmutableArray<SpoolRow> rows = [];
        do
        {
            rows = await listAfter(rows.IsEmpty ? default : rows[^1].Id);
            await writes.RestartAsync(rows.RemoveAll(row => row.LastError != reason || row.Remote!.IsHeld));
            await forwards.DeliverAsync(rows);
        }
        while (rows.Length == BatchRows);
    }
}
