using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Sharing;

/// <summary>
/// Decides whom a mailbox user can find. The triggers of the tenant's address book read
/// <see cref="UserSwitches.Visible"/> too.
/// </summary>
internal static class Visibility
{
    /// <summary>The condition that the group "g" is visible. Groups follow the tenant's default.</summary>
    public const string OfGroup =
        $"((SELECT {SwitchSql.OfTenant} FROM tenant t WHERE t.id = g.tenant) & {SwitchBits.Visible}) = 0";

    private const string FindOpenTenant = $"""
        SELECT id FROM tenant t
        WHERE id = $1 AND address_book <> 0 AND ({SwitchSql.OfTenant} & {SwitchBits.Visible}) = 0
        """;

    /// <summary>Returns the condition that the account with this alias is visible.</summary>
    public static string OfUser(string alias) => $"({SwitchSql.Of(alias)} & {SwitchBits.Visible}) = 0";

    /// <summary>Returns whether the tenant's users may list each other, and so share with all at once.</summary>
    public static async ValueTask<bool> IsOpenAsync(ISqlSession session, TenantId tenant) =>
        await session.NumberAsync(FindOpenTenant, tenant.Value).ConfigureAwait(false) is not null;

    /// <summary>
    /// Like <see cref="ShareStore.FindGranteeAsync"/>. For a user, a hidden grantee does not exist, unless the owner
    /// already shares something with that grantee.
    /// </summary>
    public static async ValueTask<Grantee?> FindGranteeAsync(
        ISqlSession session, AccountRecord owner, string identifier, Acting by)
    {
        var found = await ShareStore.FindGranteeAsync(session, owner.Tenant, identifier).ConfigureAwait(false);
        if (found is not { } grantee)
        {
            return null;
        }

        var isOwnerOrTenant = grantee == Grantee.Of(owner.Id) || grantee == Grantee.Of(owner.Tenant);
        if (by.IsAdministrator || isOwnerOrTenant)
        {
            return grantee;
        }

        var findVisible = grantee.IsUser
            ? $"SELECT a.id FROM account a WHERE a.id = $1 AND {OfUser("a")}"
            : $"SELECT g.id FROM user_group g WHERE g.id = (0 - $1) / 2 AND {OfGroup}";
        var known = await session.NumberAsync(
            $"{findVisible} UNION ALL SELECT mailbox FROM share WHERE grantee = $1 AND mailbox = $2 LIMIT 1",
            grantee.Value, owner.Id.Value).ConfigureAwait(false);
        return known is null ? null : grantee;
    }
}
