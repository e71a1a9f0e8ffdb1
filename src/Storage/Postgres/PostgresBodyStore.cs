using System.Globalization;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.ObjectStorage;
using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Reads ranges of message bodies. It fetches only what is requested and holds nothing between reads.
/// </summary>
internal sealed class PostgresBodyStore(ReadPool pool, PostgresIds ids) : IBodyStore
{
    /// <summary>The result of a read for a message that is no longer in its mailbox.</summary>
    private const int MessageIsGone = -1;

    /// <summary>"+ 0" avoids the index on message.body, where one body may have thousands of messages.</summary>
    private const string HeadOfMessage = """
        SELECT b.octets, b.chunks, substr(b.head, 1, $4) FROM message m JOIN body b ON b.id = $3
        WHERE m.mailbox = $1 AND m.number = $2 AND m.body + 0 = $3
        """;

    private const string HeadOfBody =
        "SELECT octets, chunks, substr(head, ($2 + 1)::int, $3) FROM body WHERE id = $1";

    /// <summary>The offset of a chunk's first byte from the start of the first chunk.</summary>
    private static readonly string s_chunkStart =
        string.Create(CultureInfo.InvariantCulture, $"(sequence - 1) * {BodyLayout.ChunkOctets}::bigint");

    /// <summary>Cuts the chunks $4 to $5 of body $1 to the $3 bytes that begin at the offset $2.</summary>
    private static readonly string s_chunks = string.Create(CultureInfo.InvariantCulture, $"""
        SELECT substr(
            octets,
            greatest(0, $2 - {s_chunkStart})::int + 1,
            (least({BodyLayout.ChunkOctets}, $2 + $3 - {s_chunkStart}) - greatest(0, $2 - {s_chunkStart}))::int)
        FROM body_chunk WHERE body = $1 AND sequence BETWEEN $4 AND $5 ORDER BY sequence
        """);

    public BodyId NextId() => new(ids.Next());

    public ValueTask<int> ReadAsync(
        BodyId body, long offset, Memory<byte> destination, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        return pool.LookUpAsync(ReadBodyAsync, Piece.OfBody(body, offset, destination), cancellationToken);
    }

    public async ValueTask ReadStagedAsync(
        BodyId body, long offset, Memory<byte> destination, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        if (!destination.IsEmpty)
        {
            var piece = Piece.OfBody(body, offset, destination);
            _ = await pool.LookUpAsync(ReadChunksAsync, piece, cancellationToken).ConfigureAwait(false);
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
        CancellationToken cancellationToken)
    {
        var piece = new Piece(mailbox.Value, number.Value, body.Value, Offset: 0, destination);
        return pool.LookUpAsync(ReadMessageAsync, piece, cancellationToken);
    }

    public async ValueTask<int> ReadBeginningsAsync(
        ReadOnlyMemory<BodyBeginning> beginnings, Memory<byte> destination, CancellationToken cancellationToken)
    {
        var ranges = new BodyRange[beginnings.Length];
        for (var index = 0; index < ranges.Length; index++)
        {
            var wanted = beginnings.Span[index];
            ranges[index] = new(wanted.Body.Value, 0, destination.Slice(wanted.Gap, wanted.Octets));
            destination = destination[(wanted.Gap + wanted.Octets)..];
        }

        var lengths = await pool.LookUpAsync(BodyRanges.ReadAsync, ranges, cancellationToken).ConfigureAwait(false);
        return lengths.TakeWhile((length, index) => length == ranges[index].Destination.Length).Count();
    }

    private static async ValueTask<int?> ReadRangeAsync(
        LookupConnection connection, BodyRange range, CancellationToken cancellationToken)
    {
        var lengths = await BodyRanges.ReadAsync(connection, [range], cancellationToken).ConfigureAwait(false);
        return lengths[0];
    }

    private static async ValueTask<int> ReadMessageAsync(
        LookupConnection connection, Piece piece, CancellationToken cancellationToken)
    {
        await using var batch = LookupBatch.Create(connection).With(
            HeadOfMessage, piece.Mailbox, piece.Number, piece.Body, piece.Destination.Length);
        var length = await ReadHeadAsync(connection, batch, piece, cancellationToken).ConfigureAwait(false);
        return length ?? MessageIsGone;
    }

    /// <exception cref="StoreUnavailableException">
    /// The body no longer exists, because its message was removed too long ago.
    /// </exception>
    private static async ValueTask<int> ReadBodyAsync(
        LookupConnection connection, Piece piece, CancellationToken cancellationToken)
    {
        int? length;
        var endsAfterHead = piece.Offset > BodyLayout.HeadOctetsMax - piece.Destination.Length;
        if (endsAfterHead)
        {
            var range = new BodyRange(piece.Body, piece.Offset, piece.Destination);
            length = await ReadRangeAsync(connection, range, cancellationToken).ConfigureAwait(false);
        }
        else
        {
            // The head usually has these bytes, and its query costs the server less.
            await using var batch = LookupBatch.Create(connection).With(
                HeadOfBody, piece.Body, piece.Offset, piece.Destination.Length);
            length = await ReadHeadAsync(connection, batch, piece, cancellationToken).ConfigureAwait(false);
        }

        return length ?? throw DeletedBody.Failure(piece.Body);
    }

    /// <summary>
    /// Runs a query for the head, and reads what the head lacks with a second one. Returns the number of bytes read, or
    /// null if the body is not found.
    /// </summary>
    private static async ValueTask<int?> ReadHeadAsync(
        LookupConnection connection, NpgsqlBatch batch, Piece piece, CancellationToken cancellationToken)
    {
        long octets;
        int taken;
        await using (var row = await batch.StreamAsync(cancellationToken).ConfigureAwait(false))
        {
            if (!await row.ReadAsync(cancellationToken).ConfigureAwait(false))
            {
                return null;
            }

            octets = row.GetInt64(0);
            if (row.GetInt32(1) == BodyRows.Sealed)
            {
                throw new SealedRowException();
            }

            taken = await BodyRanges.TakeAsync(row, 2, piece.Destination, cancellationToken).ConfigureAwait(false);
        }

        var restOffset = piece.Offset + taken;
        var restLength = (int)Math.Clamp(octets - restOffset, 0, piece.Destination.Length - taken);
        if (restLength == 0)
        {
            return taken;
        }

        var rest = new BodyRange(piece.Body, restOffset, piece.Destination.Slice(taken, restLength));
        var takenOfRest = await ReadRangeAsync(connection, rest, cancellationToken).ConfigureAwait(false);
        return taken + takenOfRest;
    }

    /// <param name="piece">Its offset counts from the start of the first chunk.</param>
    private static async ValueTask<int> ReadChunksAsync(
        LookupConnection connection, Piece piece, CancellationToken cancellationToken)
    {
        var length = piece.Destination.Length;
        var firstChunk = (int)(piece.Offset / BodyLayout.ChunkOctets) + 1;
        var lastChunk = (int)((piece.Offset + length - 1) / BodyLayout.ChunkOctets) + 1;
        await using var batch = LookupBatch.Create(connection).With(
            s_chunks, piece.Body, piece.Offset, length, firstChunk, lastChunk);
        await using var rows = await batch.StreamAsync(cancellationToken).ConfigureAwait(false);
        var taken = 0;
        while (await rows.ReadAsync(cancellationToken).ConfigureAwait(false))
        {
            taken += await BodyRanges.TakeAsync(rows, 0, piece.Destination[taken..], cancellationToken)
                .ConfigureAwait(false);
        }

        return taken == length ? taken : throw BodyRanges.Missing(piece.Body);
    }

    /// <summary>The bytes to read. The mailbox and the number are set if the message must still exist.</summary>
    private readonly record struct Piece(long Mailbox, long Number, long Body, long Offset, Memory<byte> Destination)
    {
        public static Piece OfBody(BodyId body, long offset, Memory<byte> destination) =>
            new(Mailbox: 0, Number: 0, body.Value, offset, destination);
    }
}
