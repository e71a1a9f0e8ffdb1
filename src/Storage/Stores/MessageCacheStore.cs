using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores;

/// <summary>
/// Caches data derived from messages. The statements have a fixed number of parameters, so each is prepared only once.
/// </summary>
internal sealed class MessageCacheStore(ISqlEngine engine) : IMessageCache
{
    private const int RowsPerWrite = 16;

    private static readonly string s_read =
        "SELECT body, octets FROM message_cache WHERE kind = $1 AND body IN ("
        + string.Join(", ", Enumerable.Range(2, IMessageCache.ReadMost).Select(static index => $"${index}")) + ")";

    private static readonly string s_write =
        "WITH new (body, kind, octets) AS (VALUES "
        + string.Join(", ", Enumerable.Range(0, RowsPerWrite).Select(
            static row => $"(${(row * 3) + 1}, ${(row * 3) + 2}, ${(row * 3) + 3})"))
        + ") INSERT INTO message_cache (body, kind, octets) SELECT body, kind, octets FROM new "
        + "WHERE EXISTS (SELECT 1 FROM body b WHERE b.id = new.body) ON CONFLICT DO NOTHING";

    public ValueTask<ImmutableArray<CachedOctets>> ReadAsync(
        CachedText kind, IReadOnlyList<BodyId> bodies, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(bodies.Count, IMessageCache.ReadMost);
        if (bodies.Count == 0)
        {
            return new([]);
        }

        object[] values = [(long)kind, .. Padded(bodies, IMessageCache.ReadMost).Select(static body => body.Value)];
        return engine.ReadAsync(
            session => session.LookUpAsync(
                s_read, row => new CachedOctets(new BodyId(row.Number(0)), kind, row.Octets(1)), values),
            cancellationToken);
    }

    public async Task WriteAsync(IReadOnlyList<CachedOctets> texts, CancellationToken cancellationToken) =>
        _ = await engine.WriteAsync(
            async session =>
            {
                // Rows are written in a fixed order, so nodes that write the same rows cannot deadlock.
                foreach (var some in texts.OrderBy(static text => (text.Body.Value, text.Kind)).Chunk(RowsPerWrite))
                {
                    _ = await session.RunAsync(
                        s_write,
                        [.. Padded(some, RowsPerWrite).SelectMany(
                            static text => (object[])[text.Body.Value, (long)text.Kind, text.Octets])])
                        .ConfigureAwait(false);
                }

                return true;
            },
            cancellationToken).ConfigureAwait(false);

    /// <summary>Pads the list by repeating its last value, which does not change the statement's result.</summary>
    private static IEnumerable<T> Padded<T>(IReadOnlyList<T> values, int length) =>
        values.Concat(Enumerable.Repeat(values[^1], length - values.Count));
}
