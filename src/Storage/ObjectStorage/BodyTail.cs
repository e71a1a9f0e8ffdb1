using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Storage.ObjectStorage;

/// <summary>
/// Where the body of a local copy continues after its head (decision 62). A row has a tail if it has no chunks and is
/// longer than its head.
/// </summary>
/// <param name="Added">An offset in the copy minus this is the offset in the source.</param>
internal sealed record BodyTail(long Source, long Added)
{
    public static ValueTask<BodyTail?> FindAsync(ISqlSession session, long body) => session.FindAsync(
        "SELECT source, added FROM body_tail WHERE body = $1",
        static row => new BodyTail(row.Number(0), row.Number(1)), body);

    /// <summary>Hands the sources of deleted bodies to the sweeper, and returns the bodies that had none.</summary>
    /// <param name="since">The copies have already waited for their readers, so the sources are due at once.</param>
    public static async ValueTask<long[]> ReleaseAsync(ISqlSession session, long[] deleted, long since)
    {
        var tails = deleted.Length == 0 ? [] : await session.ListAsync(
            "DELETE FROM body_tail WHERE body = ANY ($1) RETURNING body, source",
            static row => (Body: row.Number(0), Source: row.Number(1)), deleted).ConfigureAwait(false);
        if (!tails.IsEmpty)
        {
            await AccountEraser.MarkUnreferencedAsync(session, tails.Select(tail => (tail.Source, since)))
                .ConfigureAwait(false);
        }

        return [.. deleted.Except(tails.Select(static tail => tail.Body))];
    }
}
