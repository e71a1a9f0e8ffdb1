using MailCluster.Actors.Runtime;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Sweeps;

namespace MailCluster.Storage.ObjectStorage;

/// <summary>
/// Keeps the sweeper from deleting a body that is still being read. A reader does not say when it has finished, so each
/// read of a large piece restarts the time for which an unreferenced body is kept. The sweeper of this node asks
/// <see cref="LastRead"/>, and those of other nodes see what <see cref="PublishAsync"/> has written.
/// </summary>
internal sealed class RunningDownloads(BodyRows rows, TimeSpan keptFor, TimeProvider time)
{
    /// <summary>It is far below the time for which a body is kept.</summary>
    public static readonly TimeSpan PublishInterval = TimeSpan.FromSeconds(30);

    /// <summary>Reads that end before this offset fetch a header or a small message, and need no second read.</summary>
    private const int LargeFrom = 32 * 1024;

    /// <summary>A body that finds no room is noted at one of its later reads.</summary>
    private const int BodiesMax = 65_536;

    private const string Marked = "SELECT body FROM unreferenced WHERE body = ANY ($1)";

    private readonly BoundedCache<long, long> _lastReads = new(BodiesMax, keptFor, time);
    private readonly Lock _lock = new();
    private Dictionary<long, long> _unpublished = [];

    /// <param name="end">The offset at which the read ends at the latest.</param>
    public void Note(long body, long end)
    {
        if (end < LargeFrom)
        {
            return;
        }

        var now = Now;
        _lastReads.Set(body, now);
        if (!rows.IsSqlite)
        {
            lock (_lock)
            {
                if (_unpublished.Count < BodiesMax)
                {
                    _unpublished[body] = now;
                }
            }
        }
    }

    /// <summary>Returns the time of a recent read in Unix milliseconds, or null if there was none.</summary>
    public long? LastRead(long body) => _lastReads.TryGet(body, out var at) && at > Due ? at : null;

    /// <summary>Writes to the database only if a body that was read since the last call has lost a reference.</summary>
    public async Task PublishAsync(CancellationToken cancellationToken)
    {
        Dictionary<long, long> reads;
        lock (_lock)
        {
            (reads, _unpublished) = (_unpublished, []);
        }

        if (reads.Count > 0 && await rows.Engine.ReadAsync(
            session => session.NumbersAsync(Marked, reads.Keys.ToArray()), cancellationToken)
            .ConfigureAwait(false) is [_, ..] marked)
        {
            _ = await rows.Engine.WriteBookkeepingAsync(
                async session =>
                {
                    await AccountEraser.MarkUnreferencedAsync(session, marked.Select(body => (body, reads[body])))
                        .ConfigureAwait(false);
                    return true;
                },
                cancellationToken).ConfigureAwait(false);
        }
    }

    /// <inheritdoc cref="Actors.Storage.IBodyStore.TryHoldAsync"/>
    public async ValueTask<bool> TryHoldAsync(long body, CancellationToken cancellationToken)
    {
        Note(body, LargeFrom);
        return await rows.Engine.ReadAsync(
            session => session.NumbersAsync(Marked, new[] { body }), cancellationToken).ConfigureAwait(false) is []
            || await rows.Engine.WriteBookkeepingAsync(session => RenewAsync(session, body), cancellationToken)
                .ConfigureAwait(false);
    }

    private long Now => time.GetUtcNow().ToUnixTimeMilliseconds();

    private long Due => Now - (long)keptFor.TotalMilliseconds;

    /// <summary>The sweeper may already have deleted the last chunks of a body that is due.</summary>
    private async ValueTask<bool> RenewAsync(ISqlSession session, long body) =>
        await session.RunAsync("UPDATE unreferenced SET since = $2 WHERE body = $1 AND since > $3", body, Now, Due)
            .ConfigureAwait(false) > 0
        || await session.NumbersAsync(BodySweep.WithoutReference, new[] { body }).ConfigureAwait(false) is [];
}
