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
        "SELECT b.octets, b.chunks, substr(b.head, 1, $4) FROM message m "
        + "JOIN body b ON b.id = $3 WHERE m.mailbox = $1 AND m.number = $2 AND m.body + 0 = $3";

    private const string HeadOfBody =
        "SELECT octets, chunks, substr(head, ($2 + 1)::int, $3) FROM body WHERE id = $1";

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
        return pool.LookUpAsync(
            ReadBodyAsync, new Piece(default, default, body.Value, offset, destination), cancellationToken);
    }

    public async ValueTask ReadStagedAsync(
        BodyId body, long offset, Memory<byte> destination, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        if (!destination.IsEmpty)
        {
            _ = await pool.LookUpAsync(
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
        pool.LookUpAsync(
            ReadMessageAsync, new Piece(mailbox.Value, number.Value, body.Value, 0, destination), cancellationToken);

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
        LookupConnection connection, BodyRange range, CancellationToken cancellationToken) =>
        (await BodyRanges.ReadAsync(connection, [range], cancellationToken).ConfigureAwait(false))[0];

    private static async ValueTask<int> ReadMessageAsync(
        LookupConnection connection, Piece piece, CancellationToken cancellationToken)
    {
        await using var batch = LookupBatch.Create(connection).With(
            HeadOfMessage, piece.Mailbox, piece.Number, piece.Body, piece.Destination.Length);
        return await ReadHeadAsync(connection, batch, piece, cancellationToken).ConfigureAwait(false) ?? -1;
    }

    /// <exception cref="StoreUnavailableException">
    /// The body no longer exists, because its message was removed too long ago.
    /// </exception>
    private static async ValueTask<int> ReadBodyAsync(
        LookupConnection connection, Piece piece, CancellationToken cancellationToken)
    {
        if (piece.Offset > BodyLayout.HeadOctetsMax - piece.Destination.Length)
        {
            return await ReadRangeAsync(connection, new(piece.Body, piece.Offset, piece.Destination), cancellationToken)
                .ConfigureAwait(false) ?? throw DeletedBody.Failure(piece.Body);
        }

        // The head usually has these bytes, and its query costs the server less.
        await using var batch = LookupBatch.Create(connection).With(
            HeadOfBody, piece.Body, piece.Offset, piece.Destination.Length);
        return await ReadHeadAsync(connection, batch, piece, cancellationToken).ConfigureAwait(false)
            ?? throw DeletedBody.Failure(piece.Body);
    }

    /// <summary>Returns the number of bytes read, or null if the query finds no row.</summary>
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

        var at = piece.Offset + taken;
        var rest = piece.Destination.Slice(taken, (int)Math.Clamp(octets - at, 0, piece.Destination.Length - taken));
        return rest.IsEmpty ? taken
            : taken + await ReadRangeAsync(connection, new(piece.Body, at, rest), cancellationToken)
                .ConfigureAwait(false);
    }

    /// <param name="offset">The offset from the start of the first chunk.</param>
    private static async ValueTask<int> ReadChunksAsync(
        LookupConnection connection, long body, long offset, int length, Memory<byte> destination,
        CancellationToken cancellationToken)
    {
        await using var batch = LookupBatch.Create(connection).With(
            s_chunks, body, offset, length, (int)(offset / BodyLayout.ChunkOctets) + 1,
            (int)((offset + length - 1) / BodyLayout.ChunkOctets) + 1);
        await using var rows = await batch.StreamAsync(cancellationToken).ConfigureAwait(false);
        var taken = 0;
        while (await rows.ReadAsync(cancellationToken).ConfigureAwait(false))
        {
            taken += await BodyRanges.TakeAsync(rows, 0, destination[taken..], cancellationToken).ConfigureAwait(false);
        }

        return taken == length ? taken : throw BodyRanges.Missing(body);
    }

    private readonly record struct Piece(
        long Mailbox, long Number, long Body, long Offset, Memory<byte> Destination);
}
