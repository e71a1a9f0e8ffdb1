using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using Npgsql;
using NpgsqlTypes;

namespace MailCluster.Storage.Postgres;

/// <param name="PresetDays">For those that no level says anything about; null: they keep everything.</param>
internal readonly record struct RetentionQuery(MailboxId After, int? PresetDays, DateTimeOffset Now, int Limit);

/// <summary>Queries and changes of limits.</summary>
internal static class PostgresQuotaRows
{
    public static ValueTask<LimitLevels?> FindAsync(
        NpgsqlConnection connection, LimitTarget target, CancellationToken stop)
    {
        var (sql, values) = QuotaSql.Find(target);
        return Sql.FindAsync(connection, sql, row => Levels(row, target), stop, values);
    }

    public static async ValueTask<DirectoryChange> ChangeAsync(
        NpgsqlConnection connection, LimitTarget target, Func<MailboxLimits, MailboxLimits> change,
        CancellationToken stop)
    {
        if (await FindAsync(connection, target, stop).ConfigureAwait(false) is not { } found)
        {
            return DirectoryChange.NotFound;
        }

        var (sql, key, limits) = QuotaSql.Set(target, found);
        limits = change(limits);
        _ = await Sql.RunAsync(
            connection, sql, stop, Sql.Null(limits.StorageOctets, NpgsqlDbType.Bigint),
            Sql.Null(limits.WarningPercent, NpgsqlDbType.Integer),
            Sql.Null(limits.RetentionDays, NpgsqlDbType.Integer), key).ConfigureAwait(false);
        return DirectoryChange.Done;
    }

    public static async ValueTask<RetentionPage> ListRetentionAsync(
        NpgsqlConnection connection, RetentionQuery query, CancellationToken stop)
    {
        if (query.PresetDays is null
            && !await Sql.ScalarAsync<bool>(connection, QuotaSql.IsAnyRetained, stop).ConfigureAwait(false))
        {
            return new([], null);
        }

        var rows = await Sql.ListAsync(
            connection, QuotaSql.ListRetention,
            row => (Mailbox: new MailboxId(row.GetInt64(0)), Days: row.GetInt32(1), Oldest: row.GetInt64(2)),
            stop, (int)(query.PresetDays ?? MailboxLimits.None), FolderId.Inbox.Value, query.After.Value, query.Limit)
            .ConfigureAwait(false);
        var candidates = ImmutableArray.CreateBuilder<RetentionCandidate>();
        foreach (var (mailbox, days, oldest) in rows)
        {
            if (days > 0 && query.Now.AddDays(-days) is var before && oldest < before.ToUnixTimeMilliseconds())
            {
                candidates.Add(new(mailbox, before));
            }
        }

        return new(candidates.ToImmutable(), rows.Length < query.Limit ? null : rows[^1].Mailbox);
    }

    public static async ValueTask<ExpiredMessages> ListExpiredAsync(
        NpgsqlConnection connection, (MailboxId Mailbox, DateTimeOffset Before, int Limit) query,
        CancellationToken stop)
    {
        // The number is read first: what arrives between the two reads is then newer than it.
        var lastNumber = await Sql.ScalarAsync<long>(
            connection, QuotaSql.LastNumber, stop, query.Mailbox.Value, FolderId.Inbox.Value).ConfigureAwait(false);
        await using var command = Sql.Of(
            connection, QuotaSql.ListDates, query.Mailbox.Value, FolderId.Inbox.Value);
        await using var rows = await command.ExecuteReaderAsync(stop).ConfigureAwait(false);
        var numbers = ImmutableArray.CreateBuilder<MessageNumber>();
        var oldest = long.MaxValue;
        var isAll = true;
        while (isAll && await rows.ReadAsync(stop).ConfigureAwait(false))
        {
            var date = rows.GetInt64(1);
            if (date >= query.Before.ToUnixTimeMilliseconds())
            {
                oldest = Math.Min(oldest, date);
            }
            else if (numbers.Count == query.Limit)
            {
                isAll = false;
            }
            else
            {
                numbers.Add(new MessageNumber(rows.GetInt64(0)));
            }
        }

        return new(
            numbers.ToImmutable(),
            isAll,
            isAll && oldest < long.MaxValue ? DateTimeOffset.FromUnixTimeMilliseconds(oldest) : null,
            new MessageNumber(lastNumber));
    }

    public static async ValueTask<int?> ShortestRetentionAsync(
        NpgsqlConnection connection, int unused, CancellationToken stop)
    {
        var days = await Sql.ScalarAsync<int>(connection, QuotaSql.ShortestRetention, stop).ConfigureAwait(false);
        return days > 0 ? days : null;
    }

    private static LimitLevels Levels(NpgsqlDataReader row, LimitTarget target)
    {
        var isTenant = target is LimitTarget.Tenant;
        var isMailbox = target is LimitTarget.Account or LimitTarget.Mailbox;
        return new(
            row.GetString(0),
            Limits(row, 1),
            isTenant ? MailboxLimits.Inherited : Limits(row, 4),
            isMailbox ? Limits(row, 7) : MailboxLimits.Inherited,
            isMailbox ? new MailboxId(row.GetInt64(10)) : null,
            isMailbox && !row.IsDBNull(12)
                ? new TenantTotal(new TenantId(row.GetInt64(11)), row.GetInt64(12))
                : null);
    }

    private static MailboxLimits Limits(NpgsqlDataReader row, int first) => new(
        row.IsDBNull(first) ? null : row.GetInt64(first),
        row.IsDBNull(first + 1) ? null : row.GetInt32(first + 1),
        row.IsDBNull(first + 2) ? null : row.GetInt32(first + 2));
}
