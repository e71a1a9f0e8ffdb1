namespace MailCluster.Storage.Stores;

/// <summary>Statements of tenants that both engines understand (<see cref="ISqlSession"/>).</summary>
internal static class TenantSql
{
    public const string Find = Columns + "WHERE t.folded = $1";

    public const string List = Columns + "WHERE t.folded > $1 ORDER BY t.folded LIMIT $2";

    public const string Set =
        "UPDATE tenant SET is_suspended = CAST($1 AS integer), total_octets = nullif(CAST($2 AS bigint), -1), "
        + "users_max = CAST(nullif(CAST($3 AS bigint), -1) AS integer), dmarc = CAST($4 AS integer), "
        + "search_index = CAST($5 AS integer) WHERE folded = $6";

    public const string Dmarc = "SELECT CAST(dmarc AS bigint) FROM tenant WHERE id = $1";

    public const string SearchIndex =
        "SELECT CAST(t.search_index AS bigint) FROM account a JOIN tenant t ON t.id = a.tenant WHERE a.id = $1";

    public const string Remove = "DELETE FROM tenant WHERE id = $1";

    public const string ListDomains = "SELECT name FROM domain WHERE tenant = $1 ORDER BY folded LIMIT $2";

    /// <summary>Octets of all messages of a tenant.</summary>
    public const string UsedOctets =
        "SELECT CAST(coalesce(sum(f.octets), 0) AS bigint) FROM account a JOIN folder f ON f.mailbox = a.id "
        + "WHERE a.tenant = $1";

    /// <summary>Users that a tenant may still get; the greatest number: as many as it likes.</summary>
    public const string UsersLeft =
        "SELECT CASE WHEN t.users_max IS NULL THEN 9223372036854775807 ELSE t.users_max - "
        + "(SELECT count(*) FROM account a WHERE a.tenant = t.id AND a.folded <> 'postmaster') END "
        + "FROM tenant t WHERE t.id = $1";

    /// <summary>The same by the tenant's folded name; no row: there is no such tenant yet.</summary>
    public static readonly string UsersLeftOfName =
        UsersLeft.Replace("t.id = $1", "t.folded = $1", StringComparison.Ordinal);

    private const string Columns =
        "SELECT t.id, t.name, CAST(t.is_suspended AS bigint), coalesce(t.total_octets, -1), "
        + "CAST(coalesce(t.users_max, -1) AS bigint), CAST(t.dmarc AS bigint), CAST(t.search_index AS bigint), "
        + "(SELECT count(*) FROM domain d WHERE d.tenant = t.id) "
        + "FROM tenant t ";

    public static readonly string UsageOfTenants =
        $"SELECT t.name, {Usage("a.tenant = t.id", "x.tenant = t.id")} FROM tenant t WHERE t.folded > $3 "
        + "ORDER BY t.folded LIMIT $2";

    public static readonly string UsageOfDomains =
        $"SELECT t.name, {Usage("a.domain = t.id", "x.tenant = t.tenant AND x.domain = t.id")} FROM domain t "
        + "WHERE t.folded > $3 AND t.tenant = (SELECT id FROM tenant WHERE folded = $4) ORDER BY t.folded LIMIT $2";

    public static readonly string UsageOfUsers =
        "SELECT t.local_part, "
        + Usage("a.id = t.id", "x.tenant = t.tenant AND x.domain = t.domain AND x.mailbox = t.id")
        + " FROM account t WHERE t.folded > $3 AND t.domain = (SELECT id FROM domain WHERE folded = $4) "
        + "ORDER BY t.folded LIMIT $2";

    /// <summary>Users, messages, octets and the four counts of traffic.</summary>
    /// <param name="accounts">Which accounts (a) are meant.</param>
    /// <param name="traffic">Which rows of traffic (x).</param>
    private static string Usage(string accounts, string traffic) =>
        $"(SELECT count(*) FROM account a WHERE {accounts} AND a.folded <> 'postmaster'), "
        + $"(SELECT count(*) FROM account a JOIN message m ON m.mailbox = a.id WHERE {accounts}), "
        + "(SELECT CAST(coalesce(sum(f.octets), 0) AS bigint) FROM account a JOIN folder f ON f.mailbox = a.id "
        + $"WHERE {accounts}), "
        + string.Join(", ", ((string[])["received", "received_octets", "fetched", "fetched_octets"]).Select(column =>
            $"(SELECT CAST(coalesce(sum(x.{column}), 0) AS bigint) FROM traffic x WHERE x.month = $1 AND {traffic})"));
}
