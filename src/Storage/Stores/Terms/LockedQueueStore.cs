using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Terms;

internal sealed record TenantBacklog(TenantId Tenant, long Copies, long Octets);

/// <summary>Reads the outbound mail of locked and terminated tenants, by the index spool_tenant.</summary>
internal sealed class LockedQueueStore(ISqlEngine engine)
{
    /// <summary>The value of <see cref="SpoolMarks.Quarantined"/>.</summary>
    private const string QuarantinedMark = "32";

    /// <summary>The quarantine has its own limit.</summary>
    private const string IsOutbound = $"NOT local AND (marks & {QuarantinedMark}) = 0 AND octets >= 0";

    private const string Locked = "SELECT tenant FROM tenant_lock WHERE lifted IS NULL";

    /// <summary>With a join instead, PostgreSQL would scan the whole queue.</summary>
    private const string OfLocked = $"FROM spool WHERE {IsOutbound} AND tenant = l.tenant";

    private const string Backlogs =
        $"SELECT l.tenant, (SELECT count(*) {OfLocked}), (SELECT CAST(sum(octets) AS bigint) {OfLocked}) "
        + $"FROM ({Locked}) l WHERE (SELECT count(*) {OfLocked}) > 0";

    public ValueTask<ImmutableArray<SpoolRow>> ListAsync(
        TenantId tenant, SpoolId after, int limit, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            $"{SpoolSql.Rows}WHERE {IsOutbound} AND tenant = $1 AND id > $2 ORDER BY id LIMIT $3", SpoolColumns.Read,
            tenant.Value, after.Value, limit),
        cancellationToken);

    /// <summary>
    /// Lists the copies that the tenant forwards, but that are queued under another tenant whose alias has led to it.
    /// This reads the whole outbound queue.
    /// </summary>
    public ValueTask<ImmutableArray<SpoolRow>> ListPassingAsync(
        TenantId tenant, SpoolId after, int limit, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            $"{SpoolSql.Rows}WHERE {IsOutbound} AND tenant <> $1 AND id > $2 AND route LIKE $4 ORDER BY id LIMIT $3",
            SpoolColumns.Read, tenant.Value, after.Value, limit, OriginText.PatternOf(tenant)),
        cancellationToken);

    /// <summary>Returns the number of locked tenants, and the backlog of each one that has queued mail.</summary>
    public ValueTask<(long Tenants, ImmutableArray<TenantBacklog> Backlogs)> CountAsync(CancellationToken stop) =>
        engine.ReadAsync<(long, ImmutableArray<TenantBacklog>)>(
            static async session =>
            {
                var count = await session.NumberAsync($"SELECT count(*) FROM ({Locked}) l").ConfigureAwait(false) ?? 0;
                if (count == 0)
                {
                    return (0, []);
                }

                var backlogs = await session.ListAsync(
                    Backlogs, static row => new TenantBacklog(new(row.Number(0)), row.Number(1), row.Number(2)))
                    .ConfigureAwait(false);
                return (count, backlogs);
            },
            stop);
}
