using MailCluster.Storage.Postgres.FullText;

namespace MailCluster.Storage.ColdMail.Caches;

/// <summary>Deletes entries of a cluster's full-text index, as if their messages had been deleted.</summary>
internal sealed class PostgresTextEviction(TimeProvider time) : ICacheEviction
{
    private const string FindPending = "SELECT body FROM indexed_text WHERE mailbox = $1 AND body = ANY ($2)";

    public ValueTask<bool> TryBeginAsync(ISqlSession session, long mailbox) =>
        IndexLocks.TryBeginRemovalAsync(session, mailbox);

    public async ValueTask<long[]> FindAsync(ISqlSession session, long mailbox, long[] bodies)
    {
        var pending = await session.NumbersAsync(FindPending, mailbox, bodies).ConfigureAwait(false);
        var segments = await Segment.ListAsync(session, mailbox, bodies.Min(), bodies.Max()).ConfigureAwait(false);
        return [.. bodies.Intersect(pending.Concat(segments.SelectMany(static segment => segment.Bodies)))];
    }

    /// <summary>An empty segment is deleted at once. The sweeper rebuilds one that is half vacant.</summary>
    public async ValueTask EvictAsync(ISqlSession session, long mailbox, long[] bodies)
    {
        var changed = await IndexRemoval.RemoveAsync(session, mailbox, [.. bodies], time.GetUtcNow())
            .ConfigureAwait(false);
        foreach (var segment in changed.Where(static segment => !segment.Bodies.Any()))
        {
            _ = await segment.DeleteAsync(session).ConfigureAwait(false);
        }
    }
}
