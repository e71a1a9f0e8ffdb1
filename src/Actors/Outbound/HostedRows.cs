using System.Collections.Immutable;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Sending;

namespace MailCluster.Actors.Outbound;

/// <summary>
/// Handles outbound rows for a domain that is also hosted here. Such mail can follow the domain's MX, so
/// <see cref="HostedCopies"/> decides again at each attempt. A row that turns out to be local is delivered here.
/// </summary>
/// <param name="committed">Announces new spool rows after their commit.</param>
internal sealed class HostedRows(
    DeliveryFeatures? features,
    RecipientResults results,
    OutboundCommitter committer,
    Action<ImmutableArray<SpoolRow>> committed)
{
    private static readonly RecipientEnd MxUnknown =
        new(RecipientFate.Deferred, new RemoteReply(0, "4.4.3", "The domain's MX could not be looked up"));

    private static readonly RecipientEnd NotActive =
        new(RecipientFate.Deferred, new RemoteReply(0, "4.3.5", "The domain waits for its proof of ownership"));

    /// <summary>Is called before a transfer.</summary>
    public ValueTask<RemainingRows> DeliverIfLocalAsync(ImmutableArray<SpoolRow> rows) =>
        DeliverAsync(rows, static (hosted, row) => hosted.DecideAsync(row));

    /// <summary>Is called after a transfer that has reached no server. This host may be the backup MX.</summary>
    public ValueTask<RemainingRows> DeliverIfUnreachableAsync(ImmutableArray<SpoolRow> rows) =>
        DeliverAsync(rows, static (hosted, row) => hosted.DecideUnreachableAsync(row));

    /// <summary>Is called after a transfer has found that the domain has no remote server.</summary>
    public ValueTask<RemainingRows> DeliverIfImpossibleAsync(ImmutableArray<SpoolRow> rows, RemoteReply why) =>
        DeliverAsync(rows, (hosted, row) => hosted.DecideAsync(row, why));

    /// <param name="decide">Returns null for a copy that stays outbound mail.</param>
    private async ValueTask<RemainingRows> DeliverAsync(
        ImmutableArray<SpoolRow> rows, Func<HostedCopies, SpoolRow, ValueTask<RoutingReason?>> decide)
    {
        if (features is null)
        {
            return RemainingRows.Of(rows);
        }

        var remaining = rows;
        try
        {
            foreach (var row in rows)
            {
                var decision = await decide(features.Hosted, row);
                if (decision is not { } reason || reason.IsElsewhere())
                {
                    continue;
                }

                remaining = remaining.Remove(row);
                if (!await TryDeliverOrDeferAsync(features.Hosted, row, reason))
                {
                    return RemainingRows.Untouched;
                }
            }
        }
        catch (StoreUnavailableException)
        {
            var end = await results.DeferAfterLocalErrorAsync(rows);
            return new RemainingRows([], end);
        }

        return RemainingRows.Of(remaining);
    }

    /// <returns>False if nothing was written.</returns>
    private async Task<bool> TryDeliverOrDeferAsync(HostedCopies hosted, SpoolRow row, RoutingReason reason)
    {
        if (committer.GuardOf(row.Remote!.Queue.Domain) is not { } guard)
        {
            return false;
        }

        var failure = reason == RoutingReason.AwaitsProof ? NotActive : MxUnknown;
        if (reason.IsLocal())
        {
            failure = await hosted.DeliverAsync(row, reason, guard, committed);
            if (failure is null)
            {
                return true;
            }
        }

        var end = await results.SettleAllAsync([row], host: "", failure);
        return end is not SendEnd.Untouched;
    }
}
