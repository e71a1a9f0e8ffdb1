using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Mailboxes;

/// <summary>Reads the spool. Each engine's commit path writes it, and supplies the ids and the row count.</summary>
internal sealed class SpoolStore(ISqlReader engine, Func<long> nextId, Func<long> count, bool isSqlite) : ISpoolStore
{
    /// <summary>A mailbox's first row in the index is due first, so one seek per mailbox is enough.</summary>
    private const string SeekMailbox =
        "SELECT shard, mailbox, next_attempt FROM spool WHERE local = TRUE AND (shard, mailbox) >= ($1, $2) "
        + "ORDER BY shard, mailbox, next_attempt LIMIT 1";

    /// <summary>Repeats the seek $3 times in one round trip. SQLite has no LATERAL.</summary>
    private const string SeekMailboxes =
        $"WITH RECURSIVE box AS (({SeekMailbox}) UNION ALL "
        + "SELECT n.shard, n.mailbox, n.next_attempt FROM box CROSS JOIN LATERAL ("
        + "SELECT s.shard, s.mailbox, s.next_attempt FROM spool s WHERE s.local "
        + "AND (s.shard, s.mailbox) > (box.shard, box.mailbox) "
        + "ORDER BY s.shard, s.mailbox, s.next_attempt LIMIT 1) n) "
        + "SELECT shard, mailbox, next_attempt FROM box LIMIT $3";

    private readonly string _listFiltered = ListFiltered(isSqlite ? "" : " COLLATE \"C\"");

    public long Count => count();

    public SpoolId NextId() => new(nextId());

    public ValueTask<SpoolMailboxes> ListMailboxesAsync(
        MailboxId? from, DateTimeOffset now, int limit, CancellationToken cancellationToken) => engine.ReadAsync(
        async session =>
        {
            var time = now.ToUnixTimeMilliseconds();
            if (from is null
                && await SpoolSql.TryListAllDueAsync(session, time, limit).ConfigureAwait(false) is { } all)
            {
                return all;
            }

            var rows = await SeekAsync(session, from, limit + 1L).ConfigureAwait(false);
            return new SpoolMailboxes(
                [.. rows.Take(limit).Where(row => row.NextAttempt <= time).Select(static row => row.Mailbox)],
                rows.Length > limit ? rows[^1].Mailbox : null);
        },
        cancellationToken);

    public ValueTask<ImmutableArray<SpoolRow>> ListDueAsync(
        MailboxId mailbox, DateTimeOffset until, int limit, CancellationToken cancellationToken) => ListRowsAsync(
        SpoolSql.ListDue,
        [mailbox.Shard, mailbox.Value, Math.Min(until.ToUnixTimeMilliseconds(), SpoolText.Never - 1), limit],
        cancellationToken);

    public ValueTask<ImmutableArray<SpoolRow>> ListAsync(
        SpoolFilter filter, SpoolId after, int limit, CancellationToken cancellationToken) => ListRowsAsync(
        _listFiltered,
        [
            after.Value, filter.Mailbox?.Value, filter.Recipient, filter.OtherRecipient, filter.Domain,
            filter.OtherDomain, filter.User, filter.IsHeld ? 1 : 0, limit,
        ],
        cancellationToken);

    public ValueTask<SpoolRow?> FindAsync(SpoolId id, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => session.FindAsync(SpoolSql.Find, SpoolColumns.Read, id.Value), cancellationToken);

    /// <summary>Lists the spool rows of one message, at most 1,000.</summary>
    public ValueTask<ImmutableArray<SpoolRow>> ListOfAsync(BodyId message, CancellationToken cancellationToken) =>
        ListRowsAsync(SpoolSql.ListOfBody, [message.Value], cancellationToken);

    // Nodes reserve ids in blocks, so the lowest id is not necessarily the oldest row.
    public async ValueTask<DateTimeOffset?> FindOldestAsync(CancellationToken cancellationToken) =>
        await engine.ReadAsync(static session => session.NumberAsync(SpoolSql.FindOldest), cancellationToken)
            .ConfigureAwait(false) is { } queued ? DateTimeOffset.FromUnixTimeMilliseconds(queued) : null;

    /// <param name="collation">Makes lower() change only ASCII letters.</param>
    private static string ListFiltered(string collation)
    {
        return SpoolSql.Rows + "WHERE id > $1 AND (CAST($2 AS bigint) IS NULL OR mailbox = $2) "
            + $"AND (CAST($3 AS text) IS NULL OR {Lower("recipient")} IN ({Lower("$3")}, {Lower("$4")})) "
            + $"AND (CAST($5 AS text) IS NULL OR {HasDomain("$5")} OR {HasDomain("$6")}) "
            + "AND (CAST($7 AS text) IS NULL OR authenticated_user = $7) "
            + "AND ($8 = 0 OR (marks & 12) <> 0) AND (marks & 32) = 0 ORDER BY id LIMIT $9";

        string Lower(string text) => $"lower(CAST({text} AS text){collation})";

        string HasDomain(string name) =>
            $"'@' || {Lower(name)} = substr({Lower("recipient")}, length(recipient) - length({name}))";
    }

    private static FirstRow ReadFirst(ISqlRow row) => new((int)row.Number(0), new(row.Number(1)), row.Number(2));

    private ValueTask<ImmutableArray<SpoolRow>> ListRowsAsync(
        string sql, object?[] values, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => session.ListAsync(sql, SpoolColumns.Read, values), cancellationToken);

    private async ValueTask<ImmutableArray<FirstRow>> SeekAsync(ISqlSession session, MailboxId? from, long limit)
    {
        var (shard, mailbox) = (from?.Shard ?? 0, from?.Value ?? long.MinValue);
        if (!isSqlite)
        {
            return await session.ListAsync(SeekMailboxes, ReadFirst, shard, mailbox, limit).ConfigureAwait(false);
        }

        var rows = ImmutableArray.CreateBuilder<FirstRow>();
        while (rows.Count < limit
            && await session.FindAsync(SeekMailbox, ReadFirst, shard, mailbox).ConfigureAwait(false) is { } row)
        {
            rows.Add(row);
            (shard, mailbox) = (row.Shard, row.Mailbox.Value + 1);
        }

        return rows.ToImmutable();
    }

    private sealed record FirstRow(int Shard, MailboxId Mailbox, long NextAttempt);
}
