using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Storage.Sqlite;

/// <summary>Queries and changes of limits, on whatever connection the caller owns.</summary>
internal static class QuotaRows
{
    public static LimitLevels? Find(Database database, LimitTarget target)
    {
        var (sql, keys) = QuotaSql.Find(target);
        var rows = database.GetShared(sql);
        for (var i = 0; i < keys.Length; i++)
        {
            Bind(rows, i + 1, keys[i]);
        }

        var found = rows.Step() ? Levels(rows, target) : null;
        rows.Reset();
        return found;
    }

    public static DirectoryChange Change(
        Database database, LimitTarget target, Func<MailboxLimits, MailboxLimits> change)
    {
        if (Find(database, target) is not { } found)
        {
            return DirectoryChange.NotFound;
        }

        var (sql, key, limits) = QuotaSql.Set(target, found);
        limits = change(limits);
        var update = database.GetShared(sql);
        update.Bind(1, limits.StorageOctets);
        update.Bind(2, limits.WarningPercent);
        update.Bind(3, limits.RetentionDays);
        Bind(update, 4, key);
        update.Run();
        return DirectoryChange.Done;
    }

    public static RetentionPage ListRetention(
        Database database, MailboxId after, int? presetDays, DateTimeOffset now, int limit)
    {
        if (presetDays is null && database.Scalar(QuotaSql.IsAnyRetained) == 0)
        {
            return new([], null);
        }

        var rows = database.GetShared(QuotaSql.ListRetention);
        rows.Bind(1, presetDays ?? MailboxLimits.None);
        rows.Bind(2, FolderId.Inbox.Value);
        rows.Bind(3, after.Value);
        rows.Bind(4, limit);
        var candidates = ImmutableArray.CreateBuilder<RetentionCandidate>();
        var last = after;
        var looked = 0;
        for (; rows.Step(); looked++)
        {
            last = new MailboxId(rows.Long(0));
            if (rows.Long(1) is > 0 and var days && now.AddDays(-days) is var before
                && rows.Long(2) < before.ToUnixTimeMilliseconds())
            {
                candidates.Add(new(last, before));
            }
        }

        rows.Reset();
        return new(candidates.ToImmutable(), looked < limit ? null : last);
    }

    public static ExpiredMessages ListExpired(Database database, MailboxId mailbox, DateTimeOffset before, int limit)
    {
        // The number is read first: what arrives between the two reads is then newer than it.
        var last = database.GetShared(QuotaSql.LastNumber);
        last.Bind(1, mailbox.Value);
        last.Bind(2, FolderId.Inbox.Value);
        var lastNumber = last.Step() ? last.Long(0) : 0;
        last.Reset();
        var rows = database.GetShared(QuotaSql.ListDates);
        rows.Bind(1, mailbox.Value);
        rows.Bind(2, FolderId.Inbox.Value);
        var numbers = ImmutableArray.CreateBuilder<MessageNumber>();
        var oldest = long.MaxValue;
        var isAll = true;
        while (rows.Step())
        {
            var date = rows.Long(1);
            if (date >= before.ToUnixTimeMilliseconds())
            {
                oldest = Math.Min(oldest, date);
            }
            else if (numbers.Count == limit)
            {
                isAll = false;
                break;
            }
            else
            {
                numbers.Add(new MessageNumber(rows.Long(0)));
            }
        }

        rows.Reset();
        return new(
            numbers.ToImmutable(),
            isAll,
            isAll && oldest < long.MaxValue ? DateTimeOffset.FromUnixTimeMilliseconds(oldest) : null,
            new MessageNumber(lastNumber));
    }

    public static int? ShortestRetention(Database database)
    {
        var days = database.Scalar(QuotaSql.ShortestRetention);
        return days > 0 ? (int)days : null;
    }

    /// <param name="key">A folded name or an id.</param>
    private static void Bind(Statement statement, int index, object key)
    {
        if (key is string name)
        {
            statement.Bind(index, name);
        }
        else
        {
            statement.Bind(index, (long)key);
        }
    }

    private static LimitLevels Levels(Statement row, LimitTarget target)
    {
        var isTenant = target is LimitTarget.Tenant;
        var isMailbox = target is LimitTarget.Account or LimitTarget.Mailbox;
        return new(
            row.Text(0),
            Limits(row, 1),
            isTenant ? MailboxLimits.Inherited : Limits(row, 4),
            isMailbox ? Limits(row, 7) : MailboxLimits.Inherited,
            isMailbox ? new MailboxId(row.Long(10)) : null,
            isMailbox && !row.IsNull(12)
                ? new TenantTotal(new TenantId(row.Long(11)), row.Long(12))
                : null);
    }

    private static MailboxLimits Limits(Statement row, int first) => new(
        row.IsNull(first) ? null : row.Long(first),
        row.IsNull(first + 1) ? null : (int)row.Long(first + 1),
        row.IsNull(first + 2) ? null : (int)row.Long(first + 2));
}
