using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Repair;
using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.ColdMail;

/// <summary>
/// Replaces a pack of which less than half is in use. Its small and sparse neighbours join it, so that a mailbox keeps
/// few packs. No body is sealed again, and no row of a body changes.
/// </summary>
internal sealed class PackRewriter(ISqlEngine engine, PackWriter writer, TimeProvider time, ILogger log)
{
    private const long NeighboursMax = 16;

    /// <summary>The packs that were missing or damaged. They are not downloaded again in every pass.</summary>
    private readonly BoundedCache<long, bool> _lost = new(65_536, TimeSpan.FromHours(6), time);

    /// <exception cref="ObjectStoreException">The object store is unavailable. The pack stays in use.</exception>
    /// <exception cref="StoreUnavailableException">The database is unavailable.</exception>
    public async Task<PackResult> RewriteAsync(long id, CancellationToken cancellationToken)
    {
        if (_lost.TryGet(id, out _) || await FindAsync(id, cancellationToken).ConfigureAwait(false) is not { } pack)
        {
            return default;
        }

        var content = writer.Begin(pack.Mailbox, pack.FirstNumber);
        await writer.JoinPreviousAsync(
            content, previous => previous.LiveBodies + pack.LiveBodies <= writer.Limits.Bodies, cancellationToken)
            .ConfigureAwait(false);
        if (!await CopyUnlessLostAsync(pack, content, cancellationToken).ConfigureAwait(false))
        {
            return default;
        }

        await JoinFollowingAsync(pack, content, cancellationToken).ConfigureAwait(false);
        var switched = await writer.StoreAsync(content, null, cancellationToken).ConfigureAwait(false);
        return new(switched.Count, content.Octets, HasMore: false);
    }

    private ValueTask<Pack?> FindAsync(long id, CancellationToken cancellationToken) =>
        engine.ReadByIndexAsync(session => PackRows.FindAsync(session, id), cancellationToken);

    private async Task<bool> CopyUnlessLostAsync(Pack pack, PackContent content, CancellationToken cancellationToken)
    {
        try
        {
            await writer.CopyAsync(pack, content, cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (ObjectStoreException failure) when (failure.Fault != ObjectFault.Unavailable)
        {
            // A pack that was released meanwhile is rightly gone.
            if (await FindAsync(pack.Id, cancellationToken).ConfigureAwait(false) is not null)
            {
                _lost.Set(pack.Id, true);
                BodyLog.NotRewritten(log, failure.Message);
                _ = await engine.WriteBookkeepingAsync(
                    session => BodyFaults.RecordPackAsync(session, pack.Id, failure, time.GetUtcNow()),
                    cancellationToken).ConfigureAwait(false);
            }

            return false;
        }
    }

    private async Task JoinFollowingAsync(Pack pack, PackContent content, CancellationToken cancellationToken)
    {
        var following = await engine.ReadByIndexAsync(
            session => PackRows.ListFollowingAsync(session, pack, NeighboursMax), cancellationToken)
            .ConfigureAwait(false);
        foreach (var next in following)
        {
            var isWanted = (next.IsSparse || writer.Limits.IsSmall(next)) && content.HasRoomFor(next);
            if (!isWanted || !await writer.TryCopyAsync(next, content, cancellationToken).ConfigureAwait(false))
            {
                return;
            }
        }
    }
}
