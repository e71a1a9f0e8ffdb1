using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Sqlite;

internal sealed class SqliteSpoolStore(Readers readers, LeasedIds ids, Writer writer) : ISpoolStore
{
    public long Count => writer.Spooled;

    public SpoolId NextId() => new(ids.Next());

    public ValueTask<SpoolMailboxes> ListMailboxesAsync(
        MailboxId? from, DateTimeOffset now, int limit, CancellationToken cancellationToken) =>
        new(readers.Ask(
            database => Mailboxes(database, from, now.ToUnixTimeMilliseconds(), limit), cancellationToken));

    public ValueTask<ImmutableArray<SpoolRow>> ListDueAsync(
        MailboxId mailbox, DateTimeOffset until, int limit, CancellationToken cancellationToken) =>
        new(readers.Ask(
            database =>
            {
                var rows = database.GetShared(SpoolSql.ListDue);
                rows.Bind(1, mailbox.Shard);
                rows.Bind(2, mailbox.Value);
                rows.Bind(3, Math.Min(until.ToUnixTimeMilliseconds(), SpoolText.Never - 1));
                rows.Bind(4, limit);
                return All(rows);
            },
            cancellationToken));

    public ValueTask<ImmutableArray<SpoolRow>> ListAsync(
        SpoolFilter filter, SpoolId after, int limit, CancellationToken cancellationToken) =>
        new(readers.Ask(
            database =>
            {
                var rows = database.Get(
                    SpoolSql.Rows + "WHERE id > ?1 AND (?2 IS NULL OR mailbox = ?2) "
                    + "AND (?3 IS NULL OR lower(recipient) IN (lower(?3), lower(?6))) "
                    + "AND (?4 IS NULL OR lower(substr(recipient, -length(?4) - 1)) = '@' || lower(?4) "
                    + "OR lower(substr(recipient, -length(?7) - 1)) = '@' || lower(?7)) "
                    + "AND (?8 IS NULL OR authenticated_user = ?8) AND (?9 = 0 OR (marks & 12) <> 0) "
                    + "AND (marks & 32) = 0 ORDER BY id LIMIT ?5");
                rows.Bind(1, after.Value);
                rows.Bind(2, filter.Mailbox?.Value);
                rows.Bind(3, filter.Recipient);
                rows.Bind(4, filter.Domain);
                rows.Bind(5, limit);
                rows.Bind(6, filter.OtherRecipient);
                rows.Bind(7, filter.OtherDomain);
                rows.Bind(8, filter.User);
                rows.Bind(9, filter.IsHeld ? 1 : 0);
                return All(rows);
            },
            cancellationToken));

    public ValueTask<SpoolRow?> FindAsync(SpoolId id, CancellationToken cancellationToken) =>
        new(readers.Ask(
            database =>
            {
                var row = database.GetShared(SpoolSql.Find);
                row.Bind(1, id.Value);
                var found = row.Step() ? SpoolColumns.Read(new SqliteRow(row)) : null;
                row.Reset();
                return found;
            },
            cancellationToken));

    /// <summary>Lists the spool rows of one message, at most 1,000.</summary>
    public ValueTask<ImmutableArray<SpoolRow>> ListOfAsync(BodyId message, CancellationToken cancellationToken) =>
        new(readers.Ask(
            database =>
            {
                var rows = database.GetShared(SpoolSql.ListOfBody);
                rows.Bind(1, message.Value);
                return All(rows);
            },
            cancellationToken));

    public ValueTask<DateTimeOffset?> FindOldestAsync(CancellationToken cancellationToken) =>
        new(readers.Ask(
            database =>
            {
                var row = database.GetShared(SpoolSql.FindOldest);
                DateTimeOffset? oldest = row.Step() && !row.IsNull(0)
                    ? DateTimeOffset.FromUnixTimeMilliseconds(row.Long(0)) : null;
                row.Reset();
                return oldest;
            },
            cancellationToken));

    private static SpoolMailboxes Mailboxes(Database database, MailboxId? from, long now, int limit)
    {
        if (from is null && SqliteSqlEngine.Completed(
            SpoolSql.TryListAllDueAsync(new SqliteQueries(database), now, limit)) is { } all)
        {
            return all;
        }

        // A mailbox's first row in the index is the one that is due first, so one seek per mailbox is enough.
        var seek = database.Get(
            "SELECT shard, mailbox, next_attempt FROM spool WHERE local = 1 AND (shard, mailbox) >= (?, ?) "
            + "ORDER BY shard, mailbox, next_attempt LIMIT 1");
        var due = ImmutableArray.CreateBuilder<MailboxId>();
        var (shard, number) = from is { } first ? ((long)first.Shard, first.Value) : (0, long.MinValue);
        for (var looked = 0; ; looked++)
        {
            seek.Bind(1, shard);
            seek.Bind(2, number);
            if (!seek.Step())
            {
                seek.Reset();
                return new(due.ToImmutable(), null);
            }

            var found = new MailboxId(seek.Long(1));
            var isDue = seek.Long(2) <= now;
            shard = seek.Long(0);
            seek.Reset();
            if (looked == limit)
            {
                return new(due.ToImmutable(), found);
            }

            number = found.Value + 1;
            if (isDue)
            {
                due.Add(found);
            }
        }
    }

    private static ImmutableArray<SpoolRow> All(Statement rows)
    {
        var all = ImmutableArray.CreateBuilder<SpoolRow>();
        var row = new SqliteRow(rows);
        while (rows.Step())
        {
            all.Add(SpoolColumns.Read(row));
        }

        rows.Reset();
        return all.ToImmutable();
    }
}
