using System.Collections.Immutable;

namespace MailCluster.Storage.Stores.Terms;

/// <summary>Finds the values of tenants, domains and users that apply in place of their plan's.</summary>
internal sealed class PlanOverrides(ISqlEngine engine)
{
    private const string Tenants = "tenant t JOIN service_plan p ON p.name = t.plan";
    private const string Domains = $"{Tenants} JOIN domain d ON d.tenant = t.id";

    private const string Users = "tenant t JOIN account a ON a.tenant = t.id JOIN domain d ON d.id = a.domain "
        + "JOIN service_plan p ON p.name = coalesce(a.plan, t.plan)";

    private const string Address = "a.local_part || '@' || d.name";

    /// <summary>A request waits for the search, so it stops after this many rows of each kind.</summary>
    private const long CheckedMax = 50_000;

    /// <summary>Returns phrases such as "the quota of ann@example.test".</summary>
    /// <param name="column">One of the constants of <see cref="ExcessSearch"/>, which must equal the key.</param>
    public ValueTask<ImmutableArray<string>> FindAsync(string column, object key, int limit, CancellationToken cancel)
    {
        List<string> queries =
        [
            Select("quota", Address, Users, $"{HostQuota("a")} OR {OwnQuota("a.own_storage_octets")}"),
            Select("switches", Address, Users, Switches("a")),
            Select("sending limits", Address, Users, Sending("account_sending", "account", "a")),
        ];
        if (column is ExcessSearch.OfTenant or ExcessSearch.OfTenantPlan)
        {
            queries.InsertRange(0, [
                Select("quota", "t.name", Tenants, HostQuota("t")),
                Select("switches", "t.name", Tenants, Switches("t")),
                Select("sending limits", "t.name", Tenants, Sending("tenant_sending", "tenant", "t")),
                Select("quota", "d.name", Domains, $"{HostQuota("d")} OR {OwnQuota("d.own_storage_octets")}"),
                Select("sending limits", "d.name", Domains, Sending("domain_setting", "domain", "d")),
            ]);
        }
        else
        {
            queries.Add(Select("quota", "d.name", Users, OwnQuota("d.own_storage_octets")));
            queries.Add(Select("switches", "t.name", Users, "(t.host_switches_off & p.switches_on) <> 0"));
        }

        if (column == ExcessSearch.OfTenantPlan)
        {
            queries.Insert(0, Select(
                "limits", "t.name", Tenants, "coalesce(t.users_max, t.domains_max, t.total_octets) IS NOT NULL"));
        }

        var sql = string.Join(" UNION ALL ", queries) + " LIMIT $3";
        return engine.ReadAsync(
            session => session.ListAsync(sql, static row => row.Text(0), key, CheckedMax, (long)limit), cancel);

        string Select(string what, string name, string from, string condition) =>
            $"SELECT 'the {what} of ' || name FROM (SELECT {name} AS name, ({condition}) AS differs FROM {from} "
            + $"WHERE {column} = $1 LIMIT $2) c WHERE differs";
    }

    private static string HostQuota(string owner) => $"{owner}.storage_octets <> p.storage_octets";

    /// <summary>The tenant's own quota applies only if it is stricter. A negative quota is unlimited.</summary>
    private static string OwnQuota(string quota) =>
        $"({quota} >= 0 AND ({quota} < p.storage_octets OR p.storage_octets < 0))";

    private static string Switches(string owner) =>
        $"(({owner}.host_switches_off & (~p.switches_off)) | ({owner}.host_switches_on & p.switches_off)) <> 0";

    private static string Sending(string table, string key, string owner) =>
        $"EXISTS (SELECT 1 FROM plan_sending s JOIN {table} x ON x.name = s.name "
        + $"WHERE s.plan = p.name AND x.{key} = {owner}.id AND x.value <> s.value)";
}
