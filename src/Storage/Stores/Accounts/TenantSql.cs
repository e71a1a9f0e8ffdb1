using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Accounts;

/// <summary>SQL for tenants that works on both engines (<see cref="ISqlSession"/>).</summary>
internal static class TenantSql
{
    public const string Set =
        "UPDATE tenant SET is_suspended = CAST($1 AS integer), total_octets = $2, "
        + "users_max = $3, dmarc = CAST($4 AS integer), "
        + "search_index = CAST($5 AS integer), plan = nullif($7, ''), "
        + "domains_max = $8 WHERE folded = $6";

    public const string Dmarc = "SELECT CAST(dmarc AS bigint) FROM tenant WHERE id = $1";

    public const string SearchIndex =
        "SELECT CAST(t.search_index AS bigint) FROM account a JOIN tenant t ON t.id = a.tenant WHERE a.id = $1";

    public const string Remove = "DELETE FROM tenant WHERE id = $1";

    public const string RemoveSecondFactors =
        "DELETE FROM second_factor WHERE owner IN (SELECT -id FROM administrator WHERE tenant = $1)";

    public const string RemoveRecovery =
        "DELETE FROM recovery_address WHERE owner IN (SELECT -id FROM administrator WHERE tenant = $1)";

    public const string ListDomains = "SELECT name FROM domain WHERE tenant = $1 ORDER BY folded LIMIT $2";

    /// <summary>The size of all messages of a tenant; NULL if it never had any.</summary>
    public const string UsedOctets =
        "SELECT CAST(sum(octets) AS bigint) FROM usage_total WHERE month = 0 AND scope = 0 - $1";

    /// <summary>Selects how many more users a tenant may have, or the largest bigint if it has no limit.</summary>
    public const string UsersLeft =
        $"SELECT coalesce({PlanSql.UsersMax} - {PlanSql.Users}, 9223372036854775807) FROM tenant t WHERE t.id = $1";

    /// <summary>Like UsersLeft, but by the tenant's case-folded name. Returns no row for an unknown tenant.</summary>
    public static readonly string UsersLeftOfName =
        UsersLeft.Replace("t.id = $1", "t.folded = $1", StringComparison.Ordinal);

    // Each usage query takes the month ($1), a limit ($2) and the last name of the previous page ($3).
    public static readonly string UsageOfTenants =
        $"SELECT t.name, {Totals("-t.id")} FROM tenant t WHERE t.folded > $3 ORDER BY t.folded LIMIT $2";

    public static readonly string UsageOfDomains =
        $"SELECT t.name, {Totals("t.id")} FROM domain t "
        + "WHERE t.folded > $3 AND t.tenant = (SELECT id FROM tenant WHERE folded = $4) ORDER BY t.folded LIMIT $2";

    public static readonly string UsageOfUsers =
        "SELECT t.local_part, CAST(t.folded <> 'postmaster' AS integer), "
        + Sums("folder x WHERE x.mailbox = t.id", "messages", "octets")
        + " + coalesce((SELECT collection_octets FROM mailbox WHERE id = t.id), 0), "
        + Traffic(
            "traffic x WHERE x.month = $1 AND x.tenant = t.tenant AND x.domain = t.domain AND x.mailbox = t.id")
        + " FROM account t WHERE t.folded > $3 AND t.domain = (SELECT id FROM domain WHERE folded = $4) "
        + "ORDER BY t.folded LIMIT $2";

    /// <summary>Selects users, messages, bytes and traffic from the running totals of a domain or tenant.</summary>
    private static string Totals(string scope) =>
        Sums($"usage_total x WHERE x.month = 0 AND x.scope = {scope}", "users", "messages", "octets") + ", "
        + Traffic($"usage_total x WHERE x.month = $1 AND x.scope = {scope}");

    private static string Traffic(string rows) =>
        Sums(rows, "received", "received_octets", "fetched", "fetched_octets");

    private static string Sums(string rows, params string[] columns) => string.Join(
        ", ", columns.Select(column => $"(SELECT CAST(coalesce(sum(x.{column}), 0) AS bigint) FROM {rows})"));
}
