using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Access;

/// <param name="Tenant">The tenant's current name or, if it was removed, its name at the time.</param>
internal sealed record AuditRow(
    long Id, DateTimeOffset Time, AuditActor Actor, string Action, string? Tenant, string Target,
    IReadOnlyList<AuditChange> Changes);

/// <summary>Selects audit entries. An entry must match every value that is not null.</summary>
/// <param name="Action">A whole action such as "user.add", or its first part such as "user".</param>
/// <param name="Actor">Text that the actor's name contains.</param>
/// <param name="Target">Text that the target contains.</param>
internal sealed record AuditFilter(
    TenantId? Tenant, AccountId? Account, string? Actor, string? Action, string? Target, DateTimeOffset? Since,
    DateTimeOffset? Until);

/// <summary>Reads and trims the audit log. <see cref="AuditScope"/> writes it.</summary>
internal sealed class AuditLog(ISqlEngine engine, TimeProvider time)
{
    /// <summary>The number of entries that one page examines, which takes some tens of milliseconds.</summary>
    private const int SearchedMax = 50_000;

    private const int TrimRows = 500;

    private const string ListSizes =
        "SELECT scope, CAST(sum(total) AS bigint) FROM counter WHERE name = 'audit_of_tenant' AND scope >= $1 "
        + "GROUP BY scope ORDER BY scope LIMIT $2";

    /// <summary>
    /// Commits the entries now. Use it before work that has no transaction of its own to join, such as an export.
    /// </summary>
    public Task RecordAsync(AuditScope audit, CancellationToken cancellationToken) =>
        engine.WriteAsync(session => audit.WriteAsync(session, time.GetUtcNow()), cancellationToken);

    /// <summary>
    /// Lists entries, newest first. A short page can have a next one, if the search reached its limit.
    /// </summary>
    /// <returns>The rows, and the value of <paramref name="before"/> for the next page.</returns>
    public ValueTask<(ImmutableArray<AuditRow> Rows, long? Next)> ListAsync(
        AuditFilter filter, long before, int limit, CancellationToken cancellationToken) => engine.ReadAsync(
        async session =>
        {
            List<object?> values = [before];
            var scope = "a.id < $1" + And("a.tenant = ?", filter.Tenant?.Value)
                + And("a.account <> 0 AND a.account = ?", filter.Account?.Value)
                + And("a.at >= ?", filter.Since?.ToUnixTimeMilliseconds())
                + And("a.at < ?", filter.Until?.ToUnixTimeMilliseconds());
            var floor = (filter.Actor ?? filter.Action ?? filter.Target) is null ? null : await session.NumberAsync(
                $"SELECT a.id FROM audit a WHERE {scope} ORDER BY a.id DESC LIMIT 1 OFFSET {SearchedMax}", [.. values])
                .ConfigureAwait(false);
            var sql = "SELECT a.id, a.at, a.actor, a.role, a.source, a.action, coalesce((SELECT name FROM tenant t "
                + $"WHERE t.id = a.tenant), a.tenant_name), a.target, a.changes FROM audit a WHERE {scope}"
                + And("a.id >= ?", floor) + And(Like("a.actor"), Pattern("%", filter.Actor, "%"))
                + And(Like("a.action || '.'"), Pattern("", filter.Action, ".%"))
                + And(Like("a.target"), Pattern("%", filter.Target, "%"))
                + $" ORDER BY a.id DESC LIMIT ${values.Count + 1}";
            var rows = await session.ListAsync(sql, Read, [.. values, limit + 1]).ConfigureAwait(false);
            return rows.Length > limit ? (rows.RemoveAt(limit), rows[limit - 1].Id) : (rows, floor);

            string And(string condition, object? value)
            {
                if (value is null)
                {
                    return "";
                }

                values.Add(value);
                return " AND " + condition.Replace("?", $"${values.Count}", StringComparison.Ordinal);
            }
        },
        cancellationToken);

    /// <summary>
    /// Deletes old entries, and the oldest of each tenant that has too many, in short transactions. The entries of
    /// mailbox users (role 1) are counted separately, so that a user cannot displace those of administrators.
    /// </summary>
    /// <param name="position">The first tenant to check. It is empty while old entries are deleted.</param>
    public async Task<JobStep> TrimBatchAsync(
        TimeSpan keepFor, int perTenantMax, string position, CancellationToken cancellationToken)
    {
        if (!long.TryParse(position, CultureInfo.InvariantCulture, out var first)
            && await DeleteAsync("at < $2 ORDER BY at", (time.GetUtcNow() - keepFor).ToUnixTimeMilliseconds())
                .ConfigureAwait(false))
        {
            return JobStep.More();
        }

        var sizes = await engine.ReadAsync(
            session => session.ListAsync(
                ListSizes, static row => (Tenant: row.Number(0), Entries: row.Number(1)), first, TrimRows),
            cancellationToken).ConfigureAwait(false);
        foreach (var (tenant, entries) in sizes)
        {
            if (entries > perTenantMax)
            {
                await TrimRolesAsync(tenant, "role = 1").ConfigureAwait(false);
                await TrimRolesAsync(tenant, "role <> 1").ConfigureAwait(false);
                return After(tenant);
            }
        }

        return sizes.Length == TrimRows ? After(sizes[^1].Tenant) : JobStep.Done;

        static JobStep After(long tenant) =>
            JobStep.More((tenant + 1).ToString(CultureInfo.InvariantCulture), TimeSpan.FromSeconds(5));

        async Task TrimRolesAsync(long tenant, string roles)
        {
            var last = await engine.ReadAsync(
                session => session.NumberAsync(
                    $"SELECT id FROM audit WHERE tenant = $1 AND {roles} ORDER BY id DESC LIMIT 1 OFFSET $2", tenant,
                    perTenantMax),
                cancellationToken).ConfigureAwait(false);
            while (await DeleteAsync($"tenant = $2 AND {roles} AND id <= $3", tenant, last ?? 0).ConfigureAwait(false))
            {
            }
        }

        async Task<bool> DeleteAsync(string condition, params object[] values)
        {
            var due = $"SELECT id FROM audit WHERE {condition} LIMIT $1";
            var ids = await engine.ReadAsync(
                session => session.NumbersAsync(due, [TrimRows, .. values]), cancellationToken).ConfigureAwait(false);
            return !ids.IsEmpty && await engine.WriteAsync(
                session => session.RunAsync("DELETE FROM audit WHERE id = ANY ($1)", ids.ToArray()), cancellationToken)
                .ConfigureAwait(false) > 0;
        }
    }

    private static string Like(string column) => $"lower({column}) LIKE lower(?) ESCAPE '!'";

    private static string? Pattern(string start, string? text, string end) => text is null ? null
        : start + string.Concat(text.Select(static one => one is '%' or '_' or '!' ? $"!{one}" : $"{one}")) + end;

    private static AuditRow Read(ISqlRow row) => new(
        row.Number(0), row.Time(1), new AuditActor(row.Text(2), (int)row.Number(3), row.Text(4)), row.Text(5),
        row.IsNull(6) ? null : row.Text(6), row.Text(7), AuditSql.ReadChanges(row.Text(8)));
}
