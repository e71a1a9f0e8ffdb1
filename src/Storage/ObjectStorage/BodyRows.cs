using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Storage.ColdMail;

namespace MailCluster.Storage.ObjectStorage;

/// <param name="HeadOctets">The size of the whole head.</param>
/// <param name="Head">The descriptor of a sealed body, or the requested part of a plain head.</param>
/// <param name="Name">The name of a sealed body's frames, if it has any.</param>
internal sealed record BodyRow(long Id, long Octets, bool IsSealed, int HeadOctets, byte[] Head, string? Name)
{
    public BodyTail? Tail { get; init; }

    /// <summary>If it is set, the head is only the header of the descriptor.</summary>
    public PackPlace? Pack { get; init; }

    /// <summary>Returns false if the body has been moved between the two reads of its row.</summary>
    public bool IsAtPlaceOf(BodyRow other) => IsSealed == other.IsSealed && Name == other.Name && Pack == other.Pack;
}

/// <summary>The form in which a body is stored.</summary>
internal sealed record BodyForm(long Id, long Octets, bool IsSealed, string? Name, bool IsPacked = false);

/// <summary>Reads and rewrites the rows of plain and sealed bodies on either engine.</summary>
internal sealed class BodyRows(ISqlEngine engine, bool isSqlite)
{
    /// <summary>The value of the column "chunks" in the row of a sealed body.</summary>
    public const int Sealed = -1;

    private const int ChunksPerStatement = 64;

    private const string Columns =
        "SELECT b.id, b.octets, b.chunks, length(b.head), "
        + "CASE WHEN b.chunks < 0 THEN b.head ELSE substr(b.head, $1, $2) END, b.object, t.source, t.added, "
        + $"{PackPlace.Columns} FROM ";

    private const string Joins = "LEFT JOIN body_tail t ON t.body = b.id " + PackPlace.Join;

    private const string Forms =
        "SELECT id, octets, chunks, object, (SELECT p.pack FROM packed_body p WHERE p.body = body.id) FROM body "
        + "WHERE id ";

    public ISqlEngine Engine => engine;

    public bool IsSqlite => isSqlite;

    public static ValueTask<long?> HasSealedAsync(ISqlSession session) =>
        session.NumberAsync("SELECT has_sealed FROM body_store");

    /// <summary>Records that bodies may be sealed. It must be committed before the first one is.</summary>
    public Task MarkSealedAsync(CancellationToken cancellationToken) => engine.WriteAsync(
        static session => session.RunAsync("UPDATE body_store SET has_sealed = 1 WHERE has_sealed = 0"),
        cancellationToken);

    public ValueTask<BodyRow?> FindAsync(long body, long offset, int octets, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.FindAsync(
                $"{Columns}body b {Joins}WHERE b.id = $3", Row, (int)Math.Min(offset, 1 << 30) + 1, octets, body),
            cancellationToken);

    /// <summary>Returns null if the message is no longer in its mailbox.</summary>
    public ValueTask<BodyRow?> FindOfMessageAsync(
        long mailbox, long number, long body, int octets, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.FindAsync(
            Columns + "message m JOIN body b ON b.id = m.body " + Joins
            + "WHERE m.mailbox = $3 AND m.number = $4 AND m.body + 0 = $5 AND b.id = $5",
            Row, 1, octets, mailbox, number, body),
        cancellationToken);

    /// <summary>Reads by index, because PostgreSQL would otherwise scan a small "packed_body" for each batch.</summary>
    public ValueTask<ImmutableArray<BodyRow>> ListAsync(
        long[] bodies, int octets, CancellationToken cancellationToken) => engine.ReadByIndexAsync(
        session => session.ListAsync($"{Columns}body b {Joins}WHERE b.id = ANY ($3)", Row, 1, octets, bodies),
        cancellationToken);

    /// <summary>Returns a staged body that is sealed. Its size is that of the chunks alone.</summary>
    public ValueTask<BodyRow?> FindStagedAsync(long body, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.FindAsync(
            "SELECT body, octets, -1, 0, sealed, object, NULL, NULL, NULL FROM staged "
            + "WHERE body = $1 AND sealed IS NOT NULL",
            Row, body),
        cancellationToken);

    public ValueTask<BodyForm?> FindFormAsync(long body, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => session.FindAsync(Forms + "= $1", Form, body), cancellationToken);

    /// <summary>Omits bodies with a tail, which take the form of their source.</summary>
    public ValueTask<ImmutableArray<BodyForm>> ListFormsAsync(
        long after, long limit, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            Forms + "> $1 AND (chunks <> 0 OR octets = length(head)) ORDER BY id LIMIT $2", Form, after, limit),
        cancellationToken);

    /// <summary>Returns how far an id is from the lowest to the highest of its table, from 0 to 1.</summary>
    public async ValueTask<double> PositionAsync(string table, long id, CancellationToken cancellationToken)
    {
        var (first, last) = (await engine.ReadAsync(
            session => session.ListAsync(
                $"SELECT coalesce((SELECT min(id) FROM {table}), 0), coalesce((SELECT max(id) FROM {table}), 0)",
                static row => (row.Number(0), row.Number(1))),
            cancellationToken).ConfigureAwait(false))[0];
        return Math.Clamp((id - first + 1.0) / (last - first + 1.0), 0, 1);
    }

    /// <summary>Returns part of a chunk of a plain body, or null if the chunk does not exist.</summary>
    public ValueTask<byte[]?> FindChunkAsync(
        long body, int sequence, int offset, int octets, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.FindAsync(
            $"SELECT substr(octets, $3, $4) FROM body_chunk WHERE {ChunkIs("=")}", static row => row.Octets(0),
            ChunkKey(body), sequence, offset + 1, octets),
        cancellationToken);

    public ValueTask<byte[]?> FindFrameAsync(string name, int frame, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => FindFrameAsync(session, name, frame), cancellationToken);

    public static ValueTask<byte[]?> FindFrameAsync(ISqlSession session, string name, int frame) => session.FindAsync(
        "SELECT octets FROM sealed_frame WHERE name = $1 AND sequence = $2", static row => row.Octets(0), name, frame);

    public Task InsertFrameAsync(string name, int frame, byte[] octets, CancellationToken cancellationToken) =>
        engine.WriteAsync(
            session => session.RunAsync(
                "INSERT INTO sealed_frame (name, sequence, octets) SELECT name, $2, $3 FROM loose_object "
                + "WHERE name = $1 AND state = 0",
                name, frame, octets),
            cancellationToken);

    /// <summary>Adds a plain chunk to a body that is still sealed, whose readers ignore it.</summary>
    /// <returns>False if the body has been changed or deleted.</returns>
    public Task<bool> InsertChunkAsync(BodyForm body, int sequence, byte[] octets, CancellationToken stop) =>
        engine.WriteAsync(
            async session =>
            {
                if (!await LockAsync(session, body).ConfigureAwait(false))
                {
                    return false;
                }

                _ = await session.RunAsync(
                    isSqlite ? "INSERT INTO body_chunk (id, octets) VALUES ($1 + $2, $3) ON CONFLICT DO NOTHING"
                    : "INSERT INTO body_chunk (body, sequence, octets) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING",
                    ChunkKey(body.Id), sequence, octets).ConfigureAwait(false);
                return true;
            },
            stop);

    /// <summary>Switches a body to another form in one transaction, and releases its previous frames.</summary>
    /// <param name="chunks">The number of plain chunks that were inserted, or <see cref="Sealed"/>.</param>
    /// <returns>False if the body has been changed or deleted, or the new name has been given up.</returns>
    public Task<bool> ReplaceAsync(
        BodyForm body, byte[] head, int chunks, string? name, DateTimeOffset now, CancellationToken stop) =>
        engine.WriteAsync(
            async session =>
            {
                if (!await SwitchAsync(session, body, head, chunks, name, now).ConfigureAwait(false))
                {
                    return false;
                }

                // LockAsync misses a pack that was committed while it waited, so the place is removed in any case.
                if (await PackChanges.RemoveAsync(session, [body.Id], now).ConfigureAwait(false))
                {
                    _ = await PackPositions.RestartAsync(session).ConfigureAwait(false);
                }

                return true;
            },
            stop);

    /// <summary>The first step of <see cref="ReplaceAsync"/>. The caller must take the body out of its pack.</summary>
    public async ValueTask<bool> SwitchAsync(
        ISqlSession session, BodyForm body, byte[] head, int chunks, string? name, DateTimeOffset now)
    {
        if (!await LockAsync(session, body).ConfigureAwait(false)
            || (chunks > 0 && await CountChunksAsync(session, body.Id).ConfigureAwait(false) != chunks)
            || (name is not null && await session.RunAsync(LooseObjects.Take, name).ConfigureAwait(false) == 0))
        {
            return false;
        }

        _ = await session.RunAsync(
            LooseObjects.ReleaseOfBodies, new[] { body.Id }, now.ToUnixTimeMilliseconds())
            .ConfigureAwait(false);
        _ = await session.RunAsync(
            "UPDATE body SET head = $2, chunks = $3, object = nullif($4, '') WHERE id = $1",
            body.Id, head, chunks, name ?? "").ConfigureAwait(false);

        // Several short statements stay within the time limit of a PostgreSQL statement.
        for (var last = 0; chunks == Sealed && last <= body.Octets / BodyLayout.ChunkOctets;)
        {
            _ = await session.RunAsync(
                $"DELETE FROM body_chunk WHERE {ChunkIs("<=")}", ChunkKey(body.Id), last += ChunksPerStatement)
                .ConfigureAwait(false);
        }

        return true;
    }

    private static BodyRow Row(ISqlRow row) => new(
        row.Number(0), row.Number(1), row.Number(2) < 0, (int)row.Number(3), row.IsNull(4) ? [] : row.Octets(4),
        row.IsNull(5) ? null : row.Text(5))
    {
        Tail = row.IsNull(6) ? null : new(row.Number(6), row.Number(7)),
        Pack = PackPlace.Read(row, 8),
    };

    private static BodyForm Form(ISqlRow row) =>
        new(row.Number(0), row.Number(1), row.Number(2) < 0, row.TextOrNull(3), IsPacked: !row.IsNull(4));

    private static async ValueTask<bool> LockAsync(ISqlSession session, BodyForm body) =>
        await session.FindAsync(Forms + "= $1 FOR UPDATE", Form, body.Id).ConfigureAwait(false) == body;

    private ValueTask<long?> CountChunksAsync(ISqlSession session, long body) => session.NumberAsync(
        $"SELECT count(*) FROM body_chunk WHERE {ChunkIs("<=")}", ChunkKey(body), (int)ushort.MaxValue);

    /// <summary>Compares the sequence of a chunk with $2. $1 is the <see cref="ChunkKey"/> of its body.</summary>
    private string ChunkIs(string comparison) =>
        isSqlite ? $"id > $1 AND id {comparison} $1 + $2" : $"body = $1 AND sequence {comparison} $2";

    private long ChunkKey(long body) => isSqlite ? body << ChunkIds.Shift : body;
}
