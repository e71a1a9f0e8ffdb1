using MailCluster.Shared.Accounts;

namespace MailCluster.Storage.Stores.Terms;

/// <summary>The numbers of <see cref="HostLock"/>, for queries.</summary>
internal static class HostLockSql
{
    /// <summary>For the tenant "t", which may be NULL.</summary>
    public const string OfTenant = $"CAST(coalesce({TenantParts}, 0) AS bigint)";

    /// <summary>For the account "a" of the tenant "t".</summary>
    public const string OfAccount = $"CAST(coalesce({TenantParts}, ({UserIs}a.id), 0) AS bigint)";

    /// <summary>Selects 1 if a user has a lock of its own. Append the id of the account.</summary>
    public const string UserIs = "SELECT 1 FROM user_lock ul WHERE ul.lifted IS NULL AND ul.mailbox = ";

    private const string TenantParts = "(SELECT 2 FROM termination tt WHERE tt.tenant = t.id), "
        + "(SELECT 1 FROM tenant_lock tl WHERE tl.tenant = t.id AND tl.lifted IS NULL)";

    /// <summary>Returns a condition that holds during a lock and the pause of expiry that follows it.</summary>
    public static string IsRecent(string mailbox, string tenant) =>
        $"(EXISTS (SELECT 1 FROM user_lock ul WHERE ul.mailbox = {mailbox}) "
        + $"OR EXISTS (SELECT 1 FROM tenant_lock tl WHERE tl.tenant = {tenant}) "
        + $"OR EXISTS (SELECT 1 FROM termination tt WHERE tt.tenant = {tenant}))";
}
