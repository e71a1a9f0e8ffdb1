using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Tracing;

namespace MailCluster.Actors.Outbound;

internal sealed partial class OutboundDispatcher
{
    /// <summary>
    /// Defers <see cref="LockedMail"/> for one domain, and restarts its lifetime. Otherwise the first 4yz reply after
    /// a long lock would bounce it.
    /// </summary>
    public async Task<SendEnd> KeepAsync(ImmutableArray<SpoolRow> rows)
    {
        var (now, reason) = (time.GetUtcNow(), LockedMail.Reply.ToString());
        if (GuardOf(rows[0].Remote!.Queue.Domain) is not { } guard || await CommitAsync(guard, [
            .. rows.Select(row => new StoreOperation.DeferSpooled(
                row.Id, row.Attempts + 1, now + options.BackoffAfter(row.Attempts + 1), reason)),
            .. rows.Select(row => new StoreOperation.RestartLifetime(row.Id, now)),
        ]) != CommitOutcome.Committed)
        {
            return SendEnd.Untouched.Instance;
        }

        foreach (var row in rows.Where(row => row.LastError != reason))
        {
            Delivery.SpoolSender.Trace(trace, row, TraceKind.Waiting, reason);
        }

        return SendEnd.Deferred.Instance;
    }

    /// <summary>Keeps the locked ones among the rows of a domain in backoff, and returns the others.</summary>
    /// <returns>Null if the write has failed.</returns>
    private async Task<List<SpoolRow>?> WithoutLockedAsync(ImmutableArray<SpoolRow> rows)
    {
        List<SpoolRow> locked = [], others = [];
        foreach (var row in rows)
        {
            (standings is not null && await standings.Locked.MustWaitAsync(row) ? locked : others).Add(row);
        }

        return locked.Count > 0 && await KeepAsync([.. locked]) is SendEnd.Untouched ? null : others;
    }
}
