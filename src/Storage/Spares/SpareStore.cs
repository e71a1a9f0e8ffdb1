using System.Collections.Immutable;

namespace MailCluster.Storage.Spares;

/// <param name="Since">The time at which the object was last written to the bucket.</param>
internal sealed record Spare(string Name, long Octets, DateTimeOffset Since);

/// <summary>
/// Keeps the bytes of new objects that hold old mail in the database (decision 103). A standby that has the commit
/// which uses such an object then has its bytes too, even if the copy of the bucket does not have them yet.
/// </summary>
/// <param name="lag">How long the bytes are kept. If it is zero, none are added.</param>
internal sealed class SpareStore(ISqlEngine engine, TimeSpan lag, TimeProvider time)
{
    /// <summary>The size of every piece except the last. Stored rows depend on it.</summary>
    public const int PieceOctets = 1 << 20;

    private const long PiecesPerDelete = 16;
    private const long RowsPerUpdate = 4096;

    /// <summary>It adds nothing to a spare that was dropped meanwhile, because the lag has passed then.</summary>
    private const string InsertPiece = """
        INSERT INTO spare_piece (name, sequence, octets)
        SELECT name, $2, $3 FROM spare_object WHERE name = $1 FOR UPDATE
        """;

    /// <summary>Pieces are written in order, so a spare with its last piece is complete.</summary>
    private const string SizeOfComplete = """
        SELECT o.octets FROM spare_object o
        JOIN spare_piece p ON p.name = o.name AND p.sequence = (o.octets - 1) / $2
        WHERE o.name = $1
        """;

    private const string MakeDue = """
        UPDATE spare_object SET due = 0
        WHERE name IN (SELECT name FROM spare_object WHERE due > 0 ORDER BY due LIMIT $1)
        """;

    public TimeSpan Lag => lag;

    /// <summary>Call it after the PUT, from which the lag counts, and before the commit that uses the object.</summary>
    /// <param name="read">Returns the bytes of a range of the object.</param>
    public async Task KeepAsync(
        string name, long octets, Func<(long Start, int Octets), byte[]> read, CancellationToken cancellationToken)
    {
        if (lag == TimeSpan.Zero)
        {
            return;
        }

        var now = time.GetUtcNow();
        await RunAsync(
            "INSERT INTO spare_object (name, octets, since, due) VALUES ($1, $2, $3, $4)",
            [name, octets, now.ToUnixTimeMilliseconds(), (now + lag).ToUnixTimeMilliseconds()], cancellationToken)
            .ConfigureAwait(false);
        for (var start = 0L; start < octets; start += PieceOctets)
        {
            var piece = read((start, (int)Math.Min(PieceOctets, octets - start)));
            await RunAsync(InsertPiece, [name, start / PieceOctets, piece], cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Returns null if the object has no complete spare.</summary>
    public ValueTask<long?> FindSizeAsync(string name, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => session.NumberAsync(SizeOfComplete, name, (long)PieceOctets), cancellationToken);

    /// <summary>Copies a range of a spare into the target. Returns false if a piece of it does not exist.</summary>
    public async Task<bool> TryCopyAsync(
        string name, long start, long end, Stream target, CancellationToken cancellationToken)
    {
        while (start < end)
        {
            var part = await FindPartAsync(name, start, end - start, cancellationToken).ConfigureAwait(false);
            if (part is not { Length: > 0 })
            {
                return false;
            }

            await target.WriteAsync(part, cancellationToken).ConfigureAwait(false);
            start += part.Length;
        }

        return true;
    }

    public ValueTask<ImmutableArray<Spare>> ListDueAsync(long limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(
                "SELECT name, octets, since FROM spare_object WHERE due <= $1 ORDER BY due LIMIT $2",
                static row => new Spare(row.Text(0), row.Number(1), row.Time(2)),
                time.GetUtcNow().ToUnixTimeMilliseconds(), limit),
            cancellationToken);

    public Task PostponeAsync(Spare spare, DateTimeOffset due, CancellationToken cancellationToken) => RunAsync(
        "UPDATE spare_object SET since = $2, due = $3 WHERE name = $1 AND since <= $2",
        [spare.Name, spare.Since.ToUnixTimeMilliseconds(), due.ToUnixTimeMilliseconds()], cancellationToken);

    /// <summary>Has every spare compared with the bucket at once, because the bucket may be an older copy.</summary>
    public async Task CheckAllSoonAsync(CancellationToken cancellationToken)
    {
        long changed;
        do
        {
            changed = await RunAsync(MakeDue, [RowsPerUpdate], cancellationToken).ConfigureAwait(false);
        }
        while (changed == RowsPerUpdate);
    }

    /// <summary>Deletes a spare, unless another node has written its object again meanwhile.</summary>
    public Task DropAsync(Spare spare, CancellationToken cancellationToken) => engine.WriteAsync(
        async session =>
        {
            var dropped = await session.RunAsync(
                "DELETE FROM spare_object WHERE name = $1 AND since = $2", spare.Name,
                spare.Since.ToUnixTimeMilliseconds()).ConfigureAwait(false);
            if (dropped == 0)
            {
                return false;
            }

            // Several short statements stay within the time limit of a PostgreSQL statement.
            for (var first = 0L; first * PieceOctets < spare.Octets; first += PiecesPerDelete)
            {
                _ = await session.RunAsync(
                    "DELETE FROM spare_piece WHERE name = $1 AND sequence < $2", spare.Name, first + PiecesPerDelete)
                    .ConfigureAwait(false);
            }

            return true;
        },
        cancellationToken);

    /// <summary>Returns the bytes from the start to the end of their piece, but at most the given number.</summary>
    private ValueTask<byte[]?> FindPartAsync(string name, long start, long octets, CancellationToken stop) =>
        engine.ReadAsync(
            session => session.FindAsync(
                "SELECT substr(octets, $3, $4) FROM spare_piece WHERE name = $1 AND sequence = $2",
                static row => row.Octets(0), name, start / PieceOctets, (int)(start % PieceOctets) + 1,
                (int)Math.Min(octets, PieceOctets)),
            stop);

    private Task<int> RunAsync(string sql, object?[] values, CancellationToken cancellationToken) =>
        engine.WriteAsync(session => session.RunAsync(sql, values), cancellationToken);
}
