using System.Globalization;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Bodies;
using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Reads ranges of message bodies. It fetches only what is requested and holds nothing between reads.
/// </summary>
internal sealed class PostgresBodyStore(ReadPool pool, PostgresIds ids) : IBodyStore
{
    /// <summary>"+ 0" avoids the index on message.body, where one body may have thousands of messages.</summary>
    private const string HeadOfMessage =
        "SELECT b.octets, octet_length(b.head), b.chunks, substr(b.head, 1, $4) FROM message m "
        + "JOIN body b ON b.id = $3 WHERE m.mailbox = $1 AND m.number = $2 AND m.body + 0 = $3";

    private const string HeadOfBody =
        "SELECT octets, octet_length(head), chunks, substr(head, ($2 + 1)::int, $3) FROM body WHERE id = $1";

    private const string Beginnings =
        "SELECT CASE WHEN b.chunks < 0 THEN -1 ELSE octet_length(b.head) END, b.chunks, substr(b.head, 1, w.octets) "
        + "FROM unnest($1, $2) WITH ORDINALITY AS w (body, octets, place) LEFT JOIN body b ON b.id = w.body "
        + "ORDER BY w.place";

    private const string Tails =
        "SELECT s.id, w.start - t.added, octet_length(s.head), s.chunks, "
        + "substr(s.head, (least(w.start - t.added, 1 << 30) + 1)::int, w.octets) "
        + "FROM unnest($1, $2, $3) WITH ORDINALITY AS w (body, start, octets, place) "
        + "LEFT JOIN body_tail t ON t.body = w.body LEFT JOIN body s ON s.id = t.source ORDER BY w.place";

    private static readonly string s_chunks = string.Create(CultureInfo.InvariantCulture,
        $"SELECT substr(octets, greatest(0, $2 - (sequence - 1) * {BodyLayout.ChunkOctets}::bigint)::int + 1, "
        + $"(least({BodyLayout.ChunkOctets}, $2 + $3 - (sequence - 1) * {BodyLayout.ChunkOctets}::bigint) "
        + $"- greatest(0, $2 - (sequence - 1) * {BodyLayout.ChunkOctets}::bigint))::int) "
        + $"FROM body_chunk WHERE body = $1 AND sequence BETWEEN $4 AND $5 ORDER BY sequence");

    public BodyId NextId() => new(ids.Next());

    public ValueTask<int> ReadAsync(
        BodyId body, long offset, Memory<byte> destination, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        return pool.ReadAsync(
            ReadBodyAsync, new Piece(default, default, body.Value, offset, destination), cancellationToken);
    }

    public async ValueTask ReadStagedAsync(
        BodyId body, long offset, Memory<byte> destination, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        if (!destination.IsEmpty)
        {
            _ = await pool.ReadAsync(
                static (connection, piece, stop) => ReadChunksAsync(
                    connection, piece.Body, piece.Offset, piece.Destination.Length, piece.Destination, stop),
                new Piece(default, default, body.Value, offset, destination), cancellationToken).ConfigureAwait(false);
        }
    }

    public ValueTask<bool> ExistsAsync(BodyId body, CancellationToken cancellationToken) =>
        pool.ReadAsync(
            static (connection, id, stop) => Sql.ScalarAsync<bool>(
                connection, "SELECT EXISTS (SELECT FROM body WHERE id = $1)", stop, id),
            body.Value,
            cancellationToken);

    public ValueTask<int> ReadMessageAsync(
        MailboxId mailbox, MessageNumber number, BodyId body, Memory<byte> destination,
        CancellationToken cancellationToken) =>
        pool.ReadAsync(
            ReadMessageAsync, new Piece(mailbox.Value, number.Value, body.Value, 0, destination), cancellationToken);

    public ValueTask<int> ReadBeginningsAsync(
        ReadOnlyMemory<BodyBeginning> beginnings, Memory<byte> destination, CancellationToken cancellationToken) =>
        pool.ReadAsync(ReadBeginningsAsync, (beginnings, destination), cancellationToken);

    private static async ValueTask<int> ReadBeginningsAsync(
        NpgsqlConnection connection, (ReadOnlyMemory<BodyBeginning> Wanted, Memory<byte> Destination) asked,
        CancellationToken cancellationToken)
    {
        var (wanted, destination) = asked;
        var rest = new List<(long Body, long Offset, Memory<byte> Destination)>();
        var tails = new List<Piece>();
        var count = 0;
        await using (var batch = LookupBatch.Create(connection).With(
            Beginnings, Array.ConvertAll(wanted.ToArray(), static each => each.Body.Value),
            Array.ConvertAll(wanted.ToArray(), static each => each.Octets)))
        await using (var rows = await batch.StreamAsync(cancellationToken).ConfigureAwait(false))
        {
            for (; await rows.ReadAsync(cancellationToken).ConfigureAwait(false) && !rows.IsDBNull(0); count++)
            {
                var (body, octets) = wanted.Span[count];
                destination = destination[wanted.Span[count].Gap..];
                var head = rows.GetInt32(0) is >= 0 and var plain ? plain : throw new SealedRowException();
                var hasChunks = rows.GetInt32(1) > 0;
                var taken = await TakeAsync(rows, 2, destination[..octets], cancellationToken).ConfigureAwait(false);
                if (taken < octets && !hasChunks)
                {
                    tails.Add(new(default, default, body.Value, taken, destination[taken..octets]));
                }
                else if (taken < octets)
                {
                    rest.Add((body.Value, taken - head, destination[taken..octets]));
                }

                destination = destination[octets..];
            }
        }

        if (tails.Count > 0)
        {
            await ReadTailsAsync(connection, tails, cancellationToken).ConfigureAwait(false);
        }

        await ReadChunksAsync(connection, rest, cancellationToken).ConfigureAwait(false);
        return count;
    }

    /// <summary>Fills pieces that lie beyond the heads of local copies from the copies' sources.</summary>
    private static async ValueTask ReadTailsAsync(
        NpgsqlConnection connection, List<Piece> pieces, CancellationToken cancellationToken)
    {
        var rest = new List<(long Body, long Offset, Memory<byte> Destination)>();
        await using (var batch = LookupBatch.Create(connection).With(
            Tails, pieces.Select(static each => each.Body).ToArray(),
            pieces.Select(static each => each.Offset).ToArray(),
            pieces.Select(static each => each.Destination.Length).ToArray()))
        await using (var rows = await batch.StreamAsync(cancellationToken).ConfigureAwait(false))
        {
            foreach (var piece in pieces)
            {
                if (!await rows.ReadAsync(cancellationToken).ConfigureAwait(false) || rows.IsDBNull(0))
                {
                    throw Missing(piece.Body);
                }

                var (source, offset, head) = (rows.GetInt64(0), rows.GetInt64(1), rows.GetInt32(2));
                var taken = rows.GetInt32(3) == BodyRows.Sealed ? throw new SealedRowException()
                    : await TakeAsync(rows, 4, piece.Destination, cancellationToken).ConfigureAwait(false);
                if (taken < piece.Destination.Length)
                {
                    rest.Add((source, offset + taken - head, piece.Destination[taken..]));
                }
            }
        }

        await ReadChunksAsync(connection, rest, cancellationToken).ConfigureAwait(false);
    }

    private static async ValueTask ReadChunksAsync(
        NpgsqlConnection connection, List<(long Body, long Offset, Memory<byte> Destination)> pieces,
        CancellationToken cancellationToken)
    {
        foreach (var (body, offset, octets) in pieces)
        {
            _ = await ReadChunksAsync(connection, body, offset, octets.Length, octets, cancellationToken)
                .ConfigureAwait(false);
        }
    }

    private static async ValueTask<int> ReadMessageAsync(
        NpgsqlConnection connection, Piece piece, CancellationToken cancellationToken)
    {
        await using var batch = LookupBatch.Create(connection).With(
            HeadOfMessage, piece.Mailbox, piece.Number, piece.Body, piece.Destination.Length);
        return await ReadHeadAsync(connection, batch, piece, cancellationToken).ConfigureAwait(false) ?? -1;
    }

    /// <exception cref="StoreUnavailableException">
    /// The body no longer exists, because its message was removed too long ago.
    /// </exception>
    private static async ValueTask<int> ReadBodyAsync(
        NpgsqlConnection connection, Piece piece, CancellationToken cancellationToken)
    {
        // The offset is clamped to an int. Beyond the largest possible head, only the sizes are needed.
        await using var batch = LookupBatch.Create(connection).With(
            HeadOfBody, piece.Body, Math.Min(piece.Offset, int.MaxValue - 1), piece.Destination.Length);
        return await ReadHeadAsync(connection, batch, piece, cancellationToken).ConfigureAwait(false)
            ?? throw DeletedBody.Failure(piece.Body);
    }

    /// <summary>Returns the number of bytes read, or null if the query finds no row.</summary>
    private static async ValueTask<int?> ReadHeadAsync(
        NpgsqlConnection connection, NpgsqlBatch batch, Piece piece, CancellationToken cancellationToken)
    {
        long octets;
        int head;
        int chunks;
        int taken;
        await using (var row = await batch.StreamAsync(cancellationToken).ConfigureAwait(false))
        {
            if (!await row.ReadAsync(cancellationToken).ConfigureAwait(false))
            {
                return null;
            }

            octets = row.GetInt64(0);
            head = row.GetInt32(1);
            chunks = row.GetInt32(2);
            if (chunks == BodyRows.Sealed)
            {
                throw new SealedRowException();
            }

            taken = await TakeAsync(row, 3, piece.Destination, cancellationToken).ConfigureAwait(false);
        }

        var at = piece.Offset + taken;
        var rest = piece.Destination.Slice(taken, (int)Math.Clamp(octets - at, 0, piece.Destination.Length - taken));
        if (!rest.IsEmpty && chunks == 0)
        {
            await ReadTailsAsync(connection, [piece with { Offset = at, Destination = rest }], cancellationToken)
                .ConfigureAwait(false);
        }
        else if (!rest.IsEmpty)
        {
            await ReadChunksAsync(connection, [(piece.Body, at - head, rest)], cancellationToken).ConfigureAwait(false);
        }

        return taken + rest.Length;
    }

    /// <param name="offset">The offset from the start of the first chunk.</param>
    private static async ValueTask<int> ReadChunksAsync(
        NpgsqlConnection connection, long body, long offset, int length, Memory<byte> destination,
        CancellationToken cancellationToken)
    {
        await using var batch = LookupBatch.Create(connection).With(
            s_chunks, body, offset, length, (int)(offset / BodyLayout.ChunkOctets) + 1,
            (int)((offset + length - 1) / BodyLayout.ChunkOctets) + 1);
        await using var rows = await batch.StreamAsync(cancellationToken).ConfigureAwait(false);
        var taken = 0;
        while (await rows.ReadAsync(cancellationToken).ConfigureAwait(false))
        {
            taken += await TakeAsync(rows, 0, destination[taken..], cancellationToken).ConfigureAwait(false);
        }

        return taken == length ? taken : throw Missing(body);
    }

    private static async ValueTask<int> TakeAsync(
        NpgsqlDataReader row, int column, Memory<byte> destination, CancellationToken cancellationToken)
    {
        await using var stream = await row.GetStreamAsync(column, cancellationToken).ConfigureAwait(false);
        return await stream.ReadAtLeastAsync(
            destination, destination.Length, throwOnEndOfStream: false, cancellationToken).ConfigureAwait(false);
    }

    private static StoreUnavailableException Missing(long body) => new($"Body {body} is not in the store.");

    private readonly record struct Piece(
        long Mailbox, long Number, long Body, long Offset, Memory<byte> Destination);
}
