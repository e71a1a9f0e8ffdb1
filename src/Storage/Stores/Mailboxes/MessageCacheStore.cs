using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Mailboxes;

/// <summary>
/// Caches data derived from messages. The statements have a fixed number of parameters, so each is prepared only once.
/// </summary>
internal sealed class MessageCacheStore(ISqlEngine engine) : IMessageCache
{
    private const int RowsPerWrite = 32;

    private const string Read = "SELECT body, octets FROM message_cache WHERE kind = $1 AND body = ANY ($2)";

    // With EXISTS, PostgreSQL may scan all bodies instead of looking up each one.
    private static readonly string s_write =
        "WITH new (body, kind, octets) AS (VALUES "
        + string.Join(", ", Enumerable.Range(0, RowsPerWrite).Select(
            static row => $"(${(row * 3) + 1}, ${(row * 3) + 2}, ${(row * 3) + 3})"))
        + ") INSERT INTO message_cache (body, kind, octets) SELECT body, kind, octets FROM new "
        + "WHERE (SELECT 1 FROM body b WHERE b.id = new.body) = 1 ON CONFLICT DO NOTHING";

    public ValueTask<ImmutableArray<CachedOctets>> ReadAsync(
        CachedText kind, IReadOnlyList<BodyId> bodies, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(bodies.Count, IMessageCache.ReadMost);
        if (bodies.Count == 0)
        {
            return new([]);
        }

        object[] values = [(long)kind, bodies.Select(static body => body.Value).ToArray()];
        return engine.ReadByIndexAsync(
            session => session.LookUpAsync(
                Read, row => new CachedOctets(new BodyId(row.Number(0)), kind, row.Octets(1)), values),
            cancellationToken);
    }

    public async Task WriteAsync(IReadOnlyList<CachedOctets> texts, CancellationToken cancellationToken) =>
        _ = await engine.WriteBookkeepingAsync(
            async session =>
            {
                // Rows are written in a fixed order, so nodes that write the same rows cannot deadlock.
                foreach (var some in texts.OrderBy(static text => (text.Body.Value, text.Kind)).Chunk(RowsPerWrite))
                {
                    _ = await session.RunAsync(
                        s_write,
                        [.. Padded(some).SelectMany(
                            static text => (object[])[text.Body.Value, (long)text.Kind, text.Octets])])
                        .ConfigureAwait(false);
                }

                return true;
            },
            cancellationToken).ConfigureAwait(false);

    /// <summary>Fills the statement with rows for a body that cannot exist.</summary>
    private static IEnumerable<CachedOctets> Padded(CachedOctets[] texts) =>
        texts.Concat(Enumerable.Repeat(new CachedOctets(new BodyId(-1), default, []), RowsPerWrite - texts.Length));
}
