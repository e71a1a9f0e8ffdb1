using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using Npgsql;
using NpgsqlTypes;

namespace MailCluster.Storage.Postgres;

internal sealed class PostgresSpoolStore(ReadPool pool, PostgresIds ids, SpoolCount count) : ISpoolStore
{
    // A mailbox's first row in the index is the one that is due first, so one seek per mailbox is enough.
    private const string Mailboxes =
        "WITH RECURSIVE box AS ("
        + "(SELECT shard, mailbox, next_attempt FROM spool WHERE local AND (shard, mailbox) >= ($1, $2) "
        + "ORDER BY shard, mailbox, next_attempt LIMIT 1) UNION ALL "
        + "SELECT n.shard, n.mailbox, n.next_attempt FROM box CROSS JOIN LATERAL ("
        + "SELECT s.shard, s.mailbox, s.next_attempt FROM spool s WHERE s.local "
        + "AND (s.shard, s.mailbox) > (box.shard, box.mailbox) "
        + "ORDER BY s.shard, s.mailbox, s.next_attempt LIMIT 1) n) "
        + "SELECT mailbox, next_attempt FROM box LIMIT $3";

    public long Count => count.Value;

    public SpoolId NextId() => new(ids.Next());

    public ValueTask<SpoolMailboxes> ListMailboxesAsync(
        MailboxId? from, DateTimeOffset now, int limit, CancellationToken cancellationToken) =>
        pool.ReadAsync(
            static async (connection, page, stop) =>
            {
                if (page.From is null && await SpoolSql.TryListAllDueAsync(
                    new PostgresQueries(connection, stop), page.Now, page.Limit).ConfigureAwait(false) is { } all)
                {
                    return all;
                }

                var rows = await Sql.ListAsync(
                    connection, Mailboxes, row => (Mailbox: row.GetInt64(0), Next: row.GetInt64(1)), stop,
                    page.From?.Shard ?? 0, page.From?.Value ?? long.MinValue, (long)page.Limit + 1)
                    .ConfigureAwait(false);
                var looked = rows.Take(page.Limit);
                return new SpoolMailboxes(
                    [.. looked.Where(row => row.Next <= page.Now).Select(row => new MailboxId(row.Mailbox))],
                    rows.Length > page.Limit ? new MailboxId(rows[^1].Mailbox) : null);
            },
            (From: from, Now: now.ToUnixTimeMilliseconds(), Limit: limit),
            cancellationToken);

    public ValueTask<ImmutableArray<SpoolRow>> ListDueAsync(
        MailboxId mailbox, DateTimeOffset until, int limit, CancellationToken cancellationToken) =>
        pool.ReadAsync(
            static (connection, page, stop) => Sql.ListAsync(
                connection, SpoolSql.ListDue, Read, stop, page.Mailbox.Shard, page.Mailbox.Value, page.Until,
                page.Limit),
            (Mailbox: mailbox, Until: Math.Min(until.ToUnixTimeMilliseconds(), SpoolText.Never - 1), Limit: limit),
            cancellationToken);

    public ValueTask<ImmutableArray<SpoolRow>> ListAsync(
        SpoolFilter filter, SpoolId after, int limit, CancellationToken cancellationToken) =>
        pool.ReadAsync(
            static (connection, page, stop) => Sql.ListAsync(
                connection,
                SpoolSql.Rows + "WHERE id > $1 AND ($2 IS NULL OR mailbox = $2) "
                    + "AND ($3 IS NULL OR lower(recipient COLLATE \"C\") "
                    + "IN (lower($3 COLLATE \"C\"), lower($6 COLLATE \"C\"))) "
                    + "AND ($4 IS NULL OR right(lower(recipient COLLATE \"C\"), length($4) + 1) "
                    + "= '@' || lower($4 COLLATE \"C\") OR right(lower(recipient COLLATE \"C\"), length($7) + 1) "
                    + "= '@' || lower($7 COLLATE \"C\")) AND ($8 IS NULL OR authenticated_user = $8) "
                    + "AND ($9 = 0 OR (marks & 12) <> 0) AND (marks & 32) = 0 ORDER BY id LIMIT $5",
                Read, stop, page.After.Value, Sql.Null(page.Filter.Mailbox?.Value, NpgsqlDbType.Bigint),
                Sql.Null(page.Filter.Recipient, NpgsqlDbType.Text), Sql.Null(page.Filter.Domain, NpgsqlDbType.Text),
                page.Limit, Sql.Null(page.Filter.OtherRecipient, NpgsqlDbType.Text),
                Sql.Null(page.Filter.OtherDomain, NpgsqlDbType.Text), Sql.Null(page.Filter.User, NpgsqlDbType.Text),
                page.Filter.IsHeld ? 1 : 0),
            (Filter: filter, After: after, Limit: limit),
            cancellationToken);

    public ValueTask<SpoolRow?> FindAsync(SpoolId id, CancellationToken cancellationToken) =>
        pool.ReadAsync(
            static (connection, row, stop) => Sql.FindAsync(connection, SpoolSql.Find, Read, stop, row.Value),
            id,
            cancellationToken);

    /// <summary>Lists the spool rows of one message, at most 1,000.</summary>
    public ValueTask<ImmutableArray<SpoolRow>> ListOfAsync(BodyId message, CancellationToken cancellationToken) =>
        pool.ReadAsync(
            static (connection, body, stop) => Sql.ListAsync(connection, SpoolSql.ListOfBody, Read, stop, body.Value),
            message,
            cancellationToken);

    // Nodes reserve ids in blocks, so the lowest id is not necessarily the oldest row.
    public ValueTask<DateTimeOffset?> FindOldestAsync(CancellationToken cancellationToken) =>
        pool.ReadAsync(
            static async (connection, sql, stop) =>
            {
                var oldest = await Sql.ScalarAsync<long?>(connection, sql, stop).ConfigureAwait(false);
                return oldest is { } queued ? DateTimeOffset.FromUnixTimeMilliseconds(queued) : (DateTimeOffset?)null;
            },
            SpoolSql.FindOldest,
            cancellationToken);

    private static SpoolRow Read(NpgsqlDataReader row) => SpoolColumns.Read(new PostgresRow(row));
}
