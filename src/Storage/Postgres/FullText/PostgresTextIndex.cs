using System.Collections;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Text;
using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.Postgres.FullText;

/// <summary>
/// The full-text index of a cluster (decision 58). A new entry is a pending row in indexed_text, until
/// <see cref="SegmentWriter"/> packs it into a <see cref="Segment"/>. Each verdict comes from one row or one segment,
/// so a search needs no snapshot: an entry that moves meanwhile is at worst reported as not indexed.
/// </summary>
internal sealed partial class PostgresTextIndex(ISqlEngine engine, ILogger log) : ITextIndex
{
    /// <summary>The limit bounds memory if packing falls behind. The other messages are then read.</summary>
    internal const string ListPending =
        "SELECT body, terms FROM indexed_text WHERE mailbox = $1 AND body BETWEEN $2 AND $3 ORDER BY body LIMIT 2048";

    private const string Add =
        "INSERT INTO indexed_text (mailbox, body, terms) "
        + "SELECT $1, n.body, n.terms FROM unnest($2::bigint[], $3::bytea[]) AS n (body, terms) "
        + "WHERE $1 IN (SELECT mailbox FROM message m WHERE m.body = n.body OFFSET 0) ON CONFLICT DO NOTHING";

    public async ValueTask<IndexVerdict[]> FindAsync(
        MailboxId mailbox, TermQuery query, IReadOnlyList<BodyId> bodies, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfZero(query.Alternatives.Length);
        if (bodies.Count == 0)
        {
            return [];
        }

        int[][] alternatives = [.. query.Alternatives.Select(static terms => terms.Select(TermSet.Fold).ToArray())];
        var verdicts = bodies.Distinct().ToDictionary(static body => body.Value, static _ => IndexVerdict.NotIndexed);
        var (first, last) = (verdicts.Keys.Min(), verdicts.Keys.Max());
        var (pending, segments) = await engine.ReadAsync(
            async session => (
                await session.ListAsync(
                    ListPending, static row => (Body: row.Number(0), Terms: row.Octets(1)), mailbox.Value, first, last)
                    .ConfigureAwait(false),
                await Segment.ListAsync(session, mailbox.Value, first, last).ConfigureAwait(false)),
            cancellationToken).ConfigureAwait(false);
        foreach (var (body, terms) in pending.Where(row => verdicts.ContainsKey(row.Body)))
        {
            verdicts[body] = TermSet.MayMatch(terms, alternatives) ? IndexVerdict.Candidate : IndexVerdict.RuledOut;
        }

        foreach (var segment in segments.Where(segment => segment.Bodies.Any(verdicts.ContainsKey)))
        {
            if (await MatchAsync(segment, alternatives, cancellationToken).ConfigureAwait(false) is not { } matches)
            {
                await DiscardAsync(segment, cancellationToken).ConfigureAwait(false);
                continue;
            }

            foreach (var (slot, body) in segment.Slots.Index().Where(static each => each.Item != Segment.Vacant))
            {
                verdicts[Math.Abs(body)] = body < 0 || matches[slot] ? IndexVerdict.Candidate : IndexVerdict.RuledOut;
            }
        }

        return [.. bodies.Select(body => verdicts[body.Value])];
    }

    public async Task<bool> AddAsync(
        MailboxId mailbox, IReadOnlyList<IndexedText> texts, CancellationToken cancellationToken)
    {
        (long, byte[])[] rows =
            [.. texts.Select(static text => (text.Body.Value, TermSet.Encode(text.Terms.Select(TermSet.Fold))))];
        var isWanted = await engine.WriteBookkeepingAsync(
            session => AddAsync(session, mailbox.Value, rows), cancellationToken)
            .ConfigureAwait(false);
        if (isWanted)
        {
            await new SegmentWriter(engine).PackAsync(mailbox.Value, cancellationToken).ConfigureAwait(false);
        }

        return isWanted;
    }

    private static async ValueTask<bool> AddAsync(ISqlSession session, long mailbox, (long Body, byte[] Terms)[] rows)
    {
        if (!await IndexLocks.BeginWriteAsync(session, mailbox, blocksRemoval: false).ConfigureAwait(false))
        {
            return false;
        }

        if (rows.Length > 0)
        {
            var segments = await Segment.ListAsync(
                session, mailbox, rows.Min(static row => row.Body), rows.Max(static row => row.Body))
                .ConfigureAwait(false);
            var missing = rows.Select(static row => row.Body).ToHashSet();
            missing.ExceptWith(segments.SelectMany(static segment => segment.Bodies));
            rows = Array.FindAll(rows, row => missing.Contains(row.Body));
            _ = await session.RunAsync(
                Add, mailbox, Array.ConvertAll(rows, static row => row.Body),
                Array.ConvertAll(rows, static row => row.Terms)).ConfigureAwait(false);
        }

        return true;
    }

    /// <summary>Returns the slots that may match, or null if the segment cannot be read.</summary>
    private async Task<BitArray?> MatchAsync(Segment segment, int[][] alternatives, CancellationToken stop)
    {
        var slots = segment.Slots.Length;
        var matches = Array.ConvertAll(alternatives, _ => new BitArray(slots, true));
        int[] numbers = [.. alternatives.SelectMany(static terms => terms).Select(SegmentPart.NumberOf).Distinct()];
        return await segment.VisitAsync(engine, numbers, Narrow, stop).ConfigureAwait(false)
            ? matches.Aggregate(static (all, some) => all.Or(some))
            : null;

        void Narrow(int number, SegmentPart part)
        {
            foreach (var (terms, found) in alternatives.Zip(matches))
            {
                if (found.HasAnySet()
                    && Array.FindAll(terms, term => SegmentPart.NumberOf(term) == number) is [_, ..] ofPart)
                {
                    found.And(part.Match(ofPart, slots));
                }
            }
        }
    }

    /// <summary>Deletes an unreadable segment, so that its messages can be indexed again.</summary>
    private async Task DiscardAsync(Segment segment, CancellationToken stop)
    {
        var existed = await engine.WriteBookkeepingAsync(
            async session => await IndexLocks.BeginWriteAsync(session, segment.Mailbox, blocksRemoval: true)
                .ConfigureAwait(false) && await segment.DeleteAsync(session).ConfigureAwait(false) is not null,
            stop).ConfigureAwait(false);
        if (existed)
        {
            LogDiscarded(log, segment.Id, segment.Mailbox);
        }
    }

    [LoggerMessage(5001, LogLevel.Warning,
        "Segment {Segment} of the full-text index of mailbox {Mailbox} was incomplete or damaged, and was deleted. "
        + "Its messages will be indexed again.")]
    private static partial void LogDiscarded(ILogger logger, long segment, long mailbox);
}
