using System.Buffers.Binary;
using System.Collections.Immutable;
using MailCluster.Storage.Sqlite;

namespace MailCluster.Storage.Postgres.FullText;

/// <summary>The full-text index of up to <see cref="SlotsMax"/> bodies of one mailbox.</summary>
/// <param name="Slots">
/// The id of each body. It is negated if the body has too many terms and is always a candidate, and it is
/// <see cref="Vacant"/> once the mailbox no longer has the body.
/// </param>
internal sealed record Segment(long Mailbox, long Id, long[] Slots)
{
    public const int SlotsMax = 1024;

    public const long Vacant = 0;

    /// <summary>The columns that <see cref="Read"/> expects.</summary>
    public const string Columns = "mailbox, id, slots";

    private const string ListInRange =
        $"SELECT {Columns} FROM text_segment WHERE mailbox = $1 AND last_body >= $2 AND first_body <= $3 ORDER BY id";

    private const string ListParts = "SELECT id, image FROM text_part WHERE mailbox = $1 AND id = ANY ($2)";

    public IEnumerable<long> Bodies => Slots.Where(static slot => slot != Vacant).Select(Math.Abs);

    public static Segment Read(ISqlRow row) => new(row.Number(0), row.Number(1), DecodeSlots(row.Octets(2)));

    /// <summary>Lists the segments that may hold bodies with ids in this range.</summary>
    public static ValueTask<ImmutableArray<Segment>> ListAsync(
        ISqlSession session, long mailbox, long firstBody, long lastBody) =>
        session.ListAsync(ListInRange, Read, mailbox, firstBody, lastBody);

    public byte[] EncodeSlots()
    {
        var bytes = new byte[Slots.Length * sizeof(long)];
        for (var slot = 0; slot < Slots.Length; slot++)
        {
            BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(slot * sizeof(long)), Slots[slot]);
        }

        return bytes;
    }

    public long PartId(int number) => (Id * SegmentPart.PerSegment) + number;

    /// <summary>Opens the parts with these distinct numbers, one at a time.</summary>
    /// <returns>False if one of them is missing or damaged.</returns>
    public async Task<bool> VisitAsync(
        ISqlEngine engine, int[] numbers, Action<int, SegmentPart> visit, CancellationToken cancellationToken)
    {
        var parts = await engine.ReadAsync(
            session => session.ListAsync(
                ListParts, static row => ((int)(row.Number(0) % SegmentPart.PerSegment), row.Octets(1)), Mailbox,
                Array.ConvertAll(numbers, PartId)),
            cancellationToken).ConfigureAwait(false);
        try
        {
            foreach (var (number, image) in parts)
            {
                using var part = new SegmentPart(number, image);
                visit(number, part);
            }
        }
        catch (Exception damaged) when (damaged is InvalidDataException or SqliteFault)
        {
            return false;
        }

        return parts.Length == numbers.Length;
    }

    /// <summary>Deletes the segment. Returns its latest state, or null if it was already deleted.</summary>
    public async ValueTask<Segment?> DeleteAsync(ISqlSession session)
    {
        _ = await session.RunAsync(
            "DELETE FROM text_part WHERE mailbox = $1 AND id BETWEEN $2 AND $3", Mailbox, PartId(0),
            PartId(SegmentPart.PerSegment - 1)).ConfigureAwait(false);
        return await session.FindAsync(
            $"DELETE FROM text_segment WHERE mailbox = $1 AND id = $2 RETURNING {Columns}", Read, Mailbox, Id)
            .ConfigureAwait(false);
    }

    private static long[] DecodeSlots(byte[] bytes) =>
    [
        .. Enumerable.Range(0, bytes.Length / sizeof(long))
            .Select(slot => BinaryPrimitives.ReadInt64LittleEndian(bytes.AsSpan(slot * sizeof(long)))),
    ];
}
