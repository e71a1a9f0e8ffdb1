using MailCluster.Shared.Text;

namespace MailCluster.Storage.Postgres.FullText;

/// <summary>
/// Packs pending rows into segments, and unpacks segments again. Neither reads a message. The computation runs before
/// the transaction, which then checks that its input still exists.
/// </summary>
internal sealed class SegmentWriter(ISqlEngine engine)
{
    /// <summary>A segment takes no more rows once it has this many bytes of terms.</summary>
    private const long TermBytesMax = 3 * 1024 * 1024;

    private const string IsFull =
        "SELECT 1::bigint FROM indexed_text WHERE mailbox = $1 HAVING count(*) >= $2 OR sum(length(terms)) >= $3";

    private const string ListOldest =
        "SELECT body, terms FROM (SELECT body, terms, sum(length(terms)) OVER (ORDER BY body) - length(terms) AS bytes "
        + "FROM indexed_text WHERE mailbox = $1 ORDER BY body LIMIT $2) oldest WHERE bytes < $3 ORDER BY body";

    private const string Packed = "FROM indexed_text WHERE mailbox = $1 AND body = ANY ($2)";

    private const string InsertSegment =
        "INSERT INTO text_segment (mailbox, first_body, last_body, slots) VALUES ($1, $2, $3, $4) RETURNING id";

    /// <summary>Packs segments while the mailbox has enough pending rows for a full one.</summary>
    public async Task PackAsync(long mailbox, CancellationToken cancellationToken)
    {
        object[] limits = [mailbox, (long)Segment.SlotsMax, TermBytesMax];
        while (await engine.ReadAsync(
            async session => await session.NumberAsync(IsFull, limits).ConfigureAwait(false) is null
                ? []
                : await session.ListAsync(
                    ListOldest, static row => (Body: row.Number(0), Terms: TermSet.Decode(row.Octets(1))), limits)
                    .ConfigureAwait(false),
            cancellationToken).ConfigureAwait(false) is [_, ..] rows)
        {
            ushort[][] terms = [.. rows.Select(static row => row.Terms)];
            var images = new byte[SegmentPart.PerSegment][];
            for (var number = 0; number < images.Length; number++)
            {
                // A whole segment takes about half a second, which is too long to occupy a thread of the pool.
                await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
                images[number] = SegmentPart.Build(number, terms);
            }

            long[] slots = [.. rows.Select(static row => row.Terms is [TextTerms.TooMany, ..] ? -row.Body : row.Body)];
            var segment = new Segment(mailbox, 0, slots);
            if (!await engine.WriteBookkeepingAsync(session => StoreAsync(session, segment, images), cancellationToken)
                .ConfigureAwait(false))
            {
                return;
            }
        }
    }

    /// <summary>
    /// Replaces a segment with pending rows for its remaining bodies, which drops the terms of the others.
    /// </summary>
    public async Task UnpackAsync(Segment segment, CancellationToken cancellationToken)
    {
        var terms = Array.ConvertAll(segment.Slots, static _ => new List<int>());
        var isReadable = true;
        if (segment.Bodies.Any())
        {
            foreach (var numbers in Enumerable.Range(0, SegmentPart.PerSegment).Chunk(8))
            {
                isReadable &= await segment.VisitAsync(
                    engine, numbers, (_, part) => part.CopyTo(terms), cancellationToken).ConfigureAwait(false);
            }
        }

        var encoded = Array.ConvertAll(terms, TermSet.Encode);
        _ = await engine.WriteBookkeepingAsync(
            session => ReplaceAsync(session, segment, isReadable ? encoded : null), cancellationToken)
            .ConfigureAwait(false);
        await PackAsync(segment.Mailbox, cancellationToken).ConfigureAwait(false);
    }

    /// <returns>False if nothing was stored, for example because another node has packed the same rows.</returns>
    private static async ValueTask<bool> StoreAsync(ISqlSession session, Segment segment, byte[][] images)
    {
        var (mailbox, bodies) = (segment.Mailbox, segment.Bodies.ToArray());
        if (!await IndexLocks.BeginWriteAsync(session, mailbox, blocksRemoval: true).ConfigureAwait(false)
            || await session.NumberAsync($"SELECT count(*) {Packed}", mailbox, bodies).ConfigureAwait(false)
                != bodies.Length)
        {
            return false;
        }

        _ = await session.RunAsync($"DELETE {Packed}", mailbox, bodies).ConfigureAwait(false);
        var ids = await session.NumbersAsync(InsertSegment, mailbox, bodies[0], bodies[^1], segment.EncodeSlots())
            .ConfigureAwait(false);
        long[] parts = [.. Enumerable.Range(0, images.Length).Select((segment with { Id = ids[0] }).PartId)];
        await session.InsertAsync(
            "text_part",
            [new("mailbox", Array.ConvertAll(parts, _ => mailbox)), new("id", parts), new("image", images)])
            .ConfigureAwait(false);
        return true;
    }

    /// <param name="terms">The terms of each slot, or null if they are lost.</param>
    /// <returns>False if no entries were kept.</returns>
    private static async ValueTask<bool> ReplaceAsync(ISqlSession session, Segment segment, byte[][]? terms)
    {
        var isWanted = await IndexLocks.BeginWriteAsync(session, segment.Mailbox, blocksRemoval: true)
            .ConfigureAwait(false);
        if (await segment.DeleteAsync(session).ConfigureAwait(false) is not { } latest || !isWanted || terms is null)
        {
            return false;
        }

        long[] bodies = [.. latest.Bodies];
        await session.InsertAsync(
            "indexed_text",
            [
                new("mailbox", Array.ConvertAll(bodies, _ => segment.Mailbox)),
                new("body", bodies),
                new("terms", terms.Where((_, slot) => latest.Slots[slot] != Segment.Vacant).ToArray()),
            ],
            "ON CONFLICT DO NOTHING").ConfigureAwait(false);
        return true;
    }
}
