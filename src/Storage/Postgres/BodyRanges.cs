using System.Globalization;
using MailCluster.Actors.Storage;
using MailCluster.Storage.ObjectStorage;
using Npgsql;

namespace MailCluster.Storage.Postgres;

internal readonly record struct BodyRange(long Body, long Offset, Memory<byte> Destination);

/// <summary>
/// Reads ranges of plain bodies with one statement, whether their bytes are in the head, in chunks, or in the source of
/// a local copy.
/// </summary>
internal static class BodyRanges
{
    // The columns of the statement: the number of the range, counted from 1; the chunk count, which shows a sealed
    // body; the length of the whole range; the position of this piece in the range; and its bytes.
    private const int RangeColumn = 0;
    private const int ChunksColumn = 1;
    private const int LengthColumn = 2;
    private const int PositionColumn = 3;
    private const int BytesColumn = 4;

    // Each row is one stored piece, cut to the range. A piece begins at "origin" in the body, and counts from "first"
    // on, because the head of a copy replaces the beginning of its source. OFFSET 0 fixes the order of the joins.
    private static readonly string s_pieces = string.Create(CultureInfo.InvariantCulture, $"""
        SELECT w.place, least(b.chunks, s.chunks), greatest(r.stop - w.start, 0), cut.start - w.start,
            substr(p.bytes, least(cut.start - p.origin, 1 << 30)::int + 1, greatest(r.stop - cut.start, 0)::int)
        FROM unnest($1, $2, $3) WITH ORDINALITY AS w (body, start, octets, place)
        CROSS JOIN LATERAL (
            SELECT octets, chunks, head, octet_length(head) AS held FROM body b WHERE b.id = w.body OFFSET 0) b
        LEFT JOIN LATERAL (
            SELECT source, added FROM body_tail t
            WHERE t.body = w.body AND b.chunks = 0 AND least(w.start + w.octets, b.octets) > b.held OFFSET 0) t ON true
        LEFT JOIN LATERAL (SELECT chunks, head FROM body s WHERE s.id = t.source OFFSET 0) s ON true
        CROSS JOIN LATERAL (
            SELECT least(w.start + w.octets, b.octets) AS stop,
                coalesce(t.added + octet_length(s.head), b.held)::bigint AS chunked) r
        CROSS JOIN LATERAL (
            SELECT 0::bigint AS origin, 0 AS first, b.head AS bytes
            UNION ALL SELECT t.added, b.held, s.head WHERE s.chunks >= 0
            UNION ALL SELECT r.chunked + (c.sequence - 1) * {BodyLayout.ChunkOctets}::bigint, b.held, c.octets
            FROM body_chunk c WHERE r.stop > r.chunked AND c.body = coalesce(t.source, w.body)
                AND c.sequence BETWEEN (w.start - r.chunked) / {BodyLayout.ChunkOctets} + 1
                    AND (r.stop - 1 - r.chunked) / {BodyLayout.ChunkOctets} + 1
            OFFSET 0) p
        CROSS JOIN LATERAL (SELECT greatest(w.start, p.origin, p.first) AS start) cut
        """);

    /// <summary>Returns the number of bytes read for each range, or null if its body does not exist.</summary>
    /// <exception cref="SealedRowException">One of the bodies is sealed.</exception>
    public static async ValueTask<int?[]> ReadAsync(
        LookupConnection connection, BodyRange[] ranges, CancellationToken cancellationToken)
    {
        await using var batch = LookupBatch.Create(connection).With(
            s_pieces, Array.ConvertAll(ranges, static range => range.Body),
            Array.ConvertAll(ranges, static range => Math.Min(range.Offset, uint.MaxValue)),
            Array.ConvertAll(ranges, static range => range.Destination.Length));
        await using var rows = await batch.StreamAsync(cancellationToken).ConfigureAwait(false);
        var lengths = new int?[ranges.Length];
        var taken = new int[ranges.Length];
        while (await rows.ReadAsync(cancellationToken).ConfigureAwait(false))
        {
            var index = await NumberAsync(RangeColumn).ConfigureAwait(false) - 1;
            var chunks = await NumberAsync(ChunksColumn).ConfigureAwait(false);
            if (chunks == BodyRows.Sealed)
            {
                throw new SealedRowException();
            }

            var length = (int)await NumberAsync(LengthColumn).ConfigureAwait(false);
            var position = await NumberAsync(PositionColumn).ConfigureAwait(false);
            var destination = ranges[index].Destination[(int)Math.Min(position, length)..length];
            lengths[index] = length;
            taken[index] += await TakeAsync(rows, BytesColumn, destination, cancellationToken).ConfigureAwait(false);
        }

        for (var index = 0; index < ranges.Length; index++)
        {
            if (taken[index] != (lengths[index] ?? 0))
            {
                throw Missing(ranges[index].Body);
            }
        }

        return lengths;

        Task<long> NumberAsync(int column) => rows.GetFieldValueAsync<long>(column, cancellationToken);
    }

    /// <summary>Copies a column of bytes, and returns their number.</summary>
    public static async ValueTask<int> TakeAsync(
        NpgsqlDataReader row, int column, Memory<byte> destination, CancellationToken cancellationToken)
    {
        await using var stream = await row.GetStreamAsync(column, cancellationToken).ConfigureAwait(false);
        return await stream.ReadAtLeastAsync(
            destination, destination.Length, throwOnEndOfStream: false, cancellationToken).ConfigureAwait(false);
    }

    public static StoreUnavailableException Missing(long body) => new($"Body {body} is not in the store.");
}
