using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores;

internal sealed class OutboundStore(ISqlEngine engine) : IOutboundStore, IUpcomingQueues
{
    private const SpoolMarks Held = SpoolMarks.HeldByLimit | SpoolMarks.HeldByOperator;

    public ValueTask<ImmutableArray<QueueDue>> ListQueuesAsync(
        QueueKey? after, int limit, CancellationToken cancellationToken) =>
        limit < 1 ? new([]) : engine.ReadByIndexAsync(
            session => session.LookUpAsync(
                OutboundSql.ListQueues, Queue,
                after?.Shard ?? -1L, after?.Domain ?? "", after?.Tenant.Value + 1 ?? 0, (long)limit),
            cancellationToken);

    public ValueTask<ImmutableArray<QueueDue>> ListUpcomingAsync(
        DateTimeOffset until, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(OutboundSql.ListUpcoming, Queue, until.ToUnixTimeMilliseconds(), (long)limit),
            cancellationToken);

    public ValueTask<ImmutableArray<SpoolRow>> ListDueAsync(
        QueueKey queue, DateTimeOffset until, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            async session =>
            {
                object[] values =
                    [(long)queue.Shard, queue.Domain, queue.Tenant.Value, until.ToUnixTimeMilliseconds(), (long)limit];
                var rows = await session.ListAsync(OutboundSql.ListDue, SpoolColumns.Read, values)
                    .ConfigureAwait(false);
                if (rows.Length == limit && rows.Any(static row => row.NextAttempt == DateTimeOffset.UnixEpoch))
                {
                    // New rows come first in the index, so a full page may hide retries that have waited longer.
                    var retries = await session.ListAsync(OutboundSql.ListDueRetries, SpoolColumns.Read, values)
                        .ConfigureAwait(false);
                    rows = [.. rows.UnionBy(retries, static row => row.Id)];
                }

                return rows.OrderBy(static row => row.DueSince).Take(limit).ToImmutableArray();
            },
            cancellationToken);

    public ValueTask<ImmutableArray<SpoolRow>> ListLateAsync(
        string domain, DateTimeOffset acceptedBefore, SpoolMarks without, int limit,
        CancellationToken cancellationToken) =>
        engine.ReadAsync(
            async session =>
            {
                // The queries find the oldest rows without scanning the others. Ids are roughly in that order.
                object[] values = [domain, acceptedBefore.ToUnixTimeMilliseconds(), (long)without, (long)limit];
                var rows = (without & SpoolMarks.DelayTold) != 0
                    ? await session.ListAsync(OutboundSql.ListUntold, SpoolColumns.Read, values).ConfigureAwait(false)
                    : await session.ListAsync(
                        OutboundSql.ListLate, SpoolColumns.Read, [.. values, (long)QueueKey.ShardOf(domain)])
                        .ConfigureAwait(false);
                return rows.Sort(static (left, right) => left.Id.Value.CompareTo(right.Id.Value));
            },
            cancellationToken);

    public ValueTask<DomainTrouble?> FindTroubleAsync(string domain, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            async session =>
                await session.ListAsync(OutboundSql.FindDomainFailure, Trouble, domain).ConfigureAwait(false)
                is [var found] ? found : null,
            cancellationToken);

    public ValueTask<ImmutableArray<DomainTrouble>> ListTroublesAsync(
        string? after, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(OutboundSql.ListDomainFailures, Trouble, after ?? "", (long)limit),
            cancellationToken);

    public ValueTask<(long Hour, long Day)> CountSentAsync(
        AccountId user, DateTimeOffset now, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            async session => (await session.ListAsync(
                OutboundSql.Sent, static row => (row.Number(0), row.Number(1)), user.Value, OutboundSql.Hour(now))
                .ConfigureAwait(false))[0],
            cancellationToken);

    public ValueTask<ImmutableArray<SpoolRow>> ListCopiesAsync(
        BodyId body, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(OutboundSql.ListCopies, SpoolColumns.Read, body.Value, (long)limit),
            cancellationToken);

    public ValueTask<ImmutableArray<SpoolRow>> ListMarkedAsync(
        SpoolMarks marks, string? user, SpoolId after, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(
                (marks & ~Held) == 0 ? OutboundSql.ListHeld : OutboundSql.ListMarked, SpoolColumns.Read, (long)marks,
                after.Value, user ?? "", (long)limit),
            cancellationToken);

    private static QueueDue Queue(ISqlRow row) => new(new(row.Text(0), new(row.Number(1))), Time(row.Number(2)));

    private static DomainTrouble Trouble(ISqlRow row) => new(
        row.Text(0), (int)row.Number(1), Time(row.Number(2)), Time(row.Number(3)), row.Text(4), row.Text(5));

    private static DateTimeOffset Time(long milliseconds) => DateTimeOffset.FromUnixTimeMilliseconds(milliseconds);
}
