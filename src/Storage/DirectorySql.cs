namespace MailCluster.Storage;

/// <summary>Statements of domains, accounts and aliases that both engines understand.</summary>
internal static class DirectorySql
{
    public const string TenantName = "SELECT name FROM tenant WHERE id = $1";

    public const string FindTenant = "SELECT id FROM tenant WHERE folded = $1";

    public const string InsertTenant = "INSERT INTO tenant (id, name, folded) VALUES ($1, $2, $3)";

    public const string FindDomain = "SELECT id, tenant, name FROM domain WHERE folded = $1";

    public const string ListDomains = "SELECT id, tenant, name FROM domain WHERE folded > $1 ORDER BY folded LIMIT $2";

    public const string InsertDomain = "INSERT INTO domain (id, tenant, name, folded) VALUES ($1, $2, $3, $4)";

    public const string SetSuspended =
        "UPDATE account SET suspended = $1, credential_version = credential_version + 1 WHERE folded = $2 AND "
        + "domain = (SELECT id FROM domain WHERE folded = $3)";

    public const string InsertAlias = "INSERT INTO alias (domain, folded, local_part) VALUES ($1, $2, $3)";

    public const string TakeId = "UPDATE id_block SET next = next + 1 WHERE kind = $1 RETURNING next - 1";
}
