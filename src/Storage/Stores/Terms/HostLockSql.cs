using MailCluster.Shared.Accounts;

namespace MailCluster.Storage.Stores.Terms;

/// <summary>The numbers of <see cref="HostLock"/>, for queries.</summary>
internal static class HostLockSql
{
    public const string Locked = "1";
    public const string Terminated = "2";

    /// <summary>For the tenant "t", which may be NULL.</summary>
    public const string OfTenant = $"CAST(coalesce({Termination}, {TenantLock}, 0) AS bigint)";

    /// <summary>For the account "a" of the tenant "t".</summary>
    public const string OfAccount = $"CAST(coalesce({Termination}, {TenantLock}, ({UserIs}a.id), 0) AS bigint)";

    /// <summary>Selects <see cref="Locked"/> if a user has a lock of its own. Append the id of the account.</summary>
    public const string UserIs = $"SELECT {Locked} FROM user_lock ul WHERE ul.lifted IS NULL AND ul.mailbox = ";

    private const string Termination = $"(SELECT {Terminated} FROM termination tt WHERE tt.tenant = t.id)";

    private const string TenantLock =
        $"(SELECT {Locked} FROM tenant_lock tl WHERE tl.tenant = t.id AND tl.lifted IS NULL)";

    /// <summary>Returns a condition that holds during a lock and the pause of expiry that follows it.</summary>
    public static string IsRecent(string mailbox, string tenant) =>
        $"(EXISTS (SELECT 1 FROM user_lock ul WHERE ul.mailbox = {mailbox}) "
        + $"OR EXISTS (SELECT 1 FROM tenant_lock tl WHERE tl.tenant = {tenant}) "
        + $"OR EXISTS (SELECT 1 FROM termination tt WHERE tt.tenant = {tenant}))";
}
