using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Actors.Diagnosis;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;

namespace MailCluster.Storage.Stores.Terms;

/// <param name="UserPlans">The numbers of users who have a plan of their own.</param>
internal sealed record UsageDay(
    DateOnly Day, long PermanentId, string Name, string? Plan, Dictionary<string, long> UserPlans, long Users,
    long Domains, long Messages, long Octets, long Sent);

/// <param name="After">The day and the permanent id of the last row of the previous page.</param>
/// <param name="Reader">
/// The tenant that asks, or null for the host. It gets only its own rows, even if it has imported another's id.
/// </param>
internal sealed record UsageDayQuery((long Day, long Id) After, DateOnly Last, long? PermanentId, TenantId? Reader);

/// <summary>
/// Stores each tenant's usage by day, under its permanent id. A day keeps the highest of its samples, so the removal
/// of a tenant's users does not erase its last figures. A terminated tenant is not sampled.
/// </summary>
internal sealed class DailyUsageStore(ISqlEngine engine)
{
    private const string UserPlans =
        "(SELECT string_agg(c.plan || '=' || c.users, ' ') FROM (SELECT a.plan, count(*) AS users FROM account a "
        + "WHERE a.tenant = t.id AND a.plan IS NOT NULL AND a.folded <> 'postmaster' GROUP BY a.plan) c)";

    private static readonly SqlQuery<UsageDay> Days =
        SqlQuery.Select("FROM daily_usage u WHERE (u.day, u.permanent_id) > ($1, $2) AND u.day <= $3", DeclareDay);

    private static readonly SqlQuery<(string, UsageDay)> LastDays = SqlQuery.Select<(string, UsageDay)>(
        """
        FROM tenant t JOIN daily_usage u ON u.permanent_id = coalesce(t.permanent_id, t.id)
        AND u.day = (SELECT max(m.day) FROM daily_usage m WHERE m.permanent_id = coalesce(t.permanent_id, t.id)
            AND m.day >= $1 AND m.day < $2)
        WHERE t.folded = ANY ($3)
        """,
        static fields =>
        {
            var name = fields.Text("t.name");
            var day = DeclareDay(fields);
            return row => (name(row), day(row));
        });

    private static readonly string[] s_sizes = ["users", "domains", "messages", "octets"];

    /// <summary>Samples the tenants $2 to $3 for the day $1, and adds $4 sent recipients.</summary>
    private static readonly string s_sample =
        "INSERT INTO daily_usage AS u (day, permanent_id, tenant_row, name, plan, user_plans, users, domains, "
        + $"messages, octets, sent) SELECT $1, coalesce(t.permanent_id, t.id), t.id, t.name, t.plan, {UserPlans}, "
        + $"{PlanSql.Users}, {PlanSql.Domains}, {PlanSql.Messages}, {PlanSql.Octets}, $4 FROM tenant t "
        + $"WHERE t.id BETWEEN $2 AND $3 AND {HostLockSql.OfTenant} <> {HostLock.Terminated:D} "
        + "ORDER BY t.id ON CONFLICT (day, permanent_id) DO UPDATE SET "
        + string.Concat(s_sizes.Select(static size =>
            $"{size} = CASE WHEN excluded.{size} > u.{size} THEN excluded.{size} ELSE u.{size} END, "))
        + "user_plans = CASE WHEN excluded.users >= u.users THEN excluded.user_plans ELSE u.user_plans END, "
        + "name = excluded.name, plan = excluded.plan, sent = u.sent + excluded.sent WHERE "
        + string.Concat(s_sizes.Select(static size => $"excluded.{size} > u.{size} OR "))
        + "excluded.sent > 0 OR (excluded.name, excluded.plan, excluded.user_plans) "
        + "IS DISTINCT FROM (u.name, u.plan, u.user_plans)";

    /// <summary>Returns the id of the last of the next tenants, or null if there is none.</summary>
    public ValueTask<long?> FindBatchEndAsync(long first, int tenants, CancellationToken cancel) => engine.ReadAsync(
        session => session.NumberAsync(
            "SELECT max(id) FROM (SELECT id FROM tenant WHERE id >= $1 ORDER BY id LIMIT $2) t", first, (long)tenants),
        cancel);

    public Task SampleAsync(DateOnly day, long first, long last, CancellationToken cancel) =>
        engine.WriteBookkeepingAsync(
            session => session.RunAsync(s_sample, (long)day.DayNumber, first, last, 0L), cancel);

    public Task AddSentAsync(SentCount[] counts) => engine.WriteBookkeepingAsync(
        session => session.RunEachAsync(s_sample, counts.Select(static object?[] (one) =>
            [(long)one.Day.DayNumber, one.Tenant.Value, one.Tenant.Value, one.Recipients])),
        CancellationToken.None);

    /// <returns>The number of deleted rows.</returns>
    public Task<int> TrimAsync(DateOnly before, int limit, CancellationToken cancel) => engine.WriteAsync(
        session => session.RunAsync(
            "DELETE FROM daily_usage WHERE day < $1 AND (day, permanent_id) IN "
            + "(SELECT day, permanent_id FROM daily_usage WHERE day < $1 ORDER BY day LIMIT $2)",
            (long)before.DayNumber, (long)limit),
        cancel);

    public ValueTask<ImmutableArray<UsageDay>> ListAsync(UsageDayQuery query, int limit, CancellationToken cancel)
    {
        object?[] ofTenant = query.PermanentId is { } id ? [id, query.Reader?.Value ?? 0] : [];
        var days = ofTenant is [] ? Days : Days.Append("AND u.permanent_id = $5 AND $6 IN (0, u.tenant_row)");
        return engine.ReadAsync(
            session => session.ListAsync(
                days.Append("ORDER BY u.day, u.permanent_id LIMIT $4"),
                [query.After.Day, query.After.Id, (long)query.Last.DayNumber, (long)limit, .. ofTenant]),
            cancel);
    }

    /// <summary>Returns the last recorded day of a month for each of these tenants, by its present name.</summary>
    public async ValueTask<Dictionary<string, UsageDay>> FindLastAsync(
        IEnumerable<string> tenants, DateOnly month, CancellationToken cancel) => (await engine.ReadAsync(
        session => session.ListAsync(
            LastDays, (long)month.DayNumber, (long)month.AddMonths(1).DayNumber,
            tenants.Select(Folded.Tenant).ToArray()),
        cancel).ConfigureAwait(false)).ToDictionary();

    private static Func<ISqlRow, UsageDay> DeclareDay(SqlFields fields)
    {
        var day = fields.Number("u.day");
        var permanentId = fields.Number("u.permanent_id");
        var name = fields.Text("u.name");
        var plan = fields.TextOrNull("u.plan");
        var userPlans = fields.TextOrNull("u.user_plans");
        var users = fields.Number("u.users");
        var domains = fields.Number("u.domains");
        var messages = fields.Number("u.messages");
        var octets = fields.Number("u.octets");
        var sent = fields.Number("u.sent");
        return row => new(
            DateOnly.FromDayNumber((int)day(row)), permanentId(row), name(row), plan(row),
            (userPlans(row)?.Split(' ') ?? []).Select(static one => one.Split('='))
                .ToDictionary(static one => one[0], static one => long.Parse(one[1], CultureInfo.InvariantCulture)),
            users(row), domains(row), messages(row), octets(row), sent(row));
    }
}
