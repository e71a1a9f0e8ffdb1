using System.Collections.Immutable;

namespace MailCluster.Storage.Stores.Filters;

/// <param name="Id">A hash of a network, sender and recipient, or of a client that has retried.</param>
internal sealed record GreylistEntry(long Id, DateTimeOffset FirstSeen, DateTimeOffset Expires);

/// <summary>The greylist, which all nodes share (RFC 6647 §5, item 4).</summary>
internal sealed class GreylistStore(ISqlEngine engine)
{
    private const int BatchRows = 2000;

    // If two nodes see the same first attempt, the earlier time stays.
    private const string Save =
        "INSERT INTO greylist (id, first_seen, expires) VALUES ($1, $2, $3) ON CONFLICT (id) DO UPDATE SET "
        + "first_seen = CASE WHEN greylist.expires <= $2 THEN $2 ELSE greylist.first_seen END, "
        + "expires = CASE WHEN greylist.expires < $3 THEN $3 ELSE greylist.expires END";

    private const string Trim =
        "DELETE FROM greylist WHERE expires <= $1 AND id IN "
        + "(SELECT id FROM greylist WHERE expires <= $1 ORDER BY expires LIMIT $2)";

    /// <summary>Returns those of the entries that have not expired.</summary>
    public ValueTask<ImmutableArray<GreylistEntry>> FindAsync(
        long[] ids, DateTimeOffset now, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            "SELECT id, first_seen, expires FROM greylist WHERE id = ANY ($1) AND expires > $2",
            static row => new GreylistEntry(row.Number(0), row.Time(1), row.Time(2)), ids,
            now.ToUnixTimeMilliseconds()),
        cancellationToken);

    /// <summary>Adds the entries, or extends their life.</summary>
    public Task SaveAsync(
        long[] ids, DateTimeOffset now, DateTimeOffset expires, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            async session =>
            {
                // A fixed order prevents deadlocks between nodes.
                foreach (var id in ids.Order())
                {
                    _ = await session.RunAsync(Save, id, now.ToUnixTimeMilliseconds(), expires.ToUnixTimeMilliseconds())
                        .ConfigureAwait(false);
                }

                return ids.Length;
            },
            cancellationToken);

    /// <summary>Deletes one batch of expired entries. Returns true if there may be more.</summary>
    public async Task<bool> TrimAsync(DateTimeOffset now, CancellationToken cancellationToken) =>
        await engine.WriteBookkeepingAsync(
            session => session.RunAsync(Trim, now.ToUnixTimeMilliseconds(), (long)BatchRows), cancellationToken)
            .ConfigureAwait(false) == BatchRows;

    public ValueTask<long> CountAsync(CancellationToken cancellationToken) =>
        engine.ReadCounterAsync(Counters.Greylist, cancellationToken);
}
