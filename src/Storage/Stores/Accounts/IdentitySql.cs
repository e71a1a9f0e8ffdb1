using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Storage.Stores.Accounts;

/// <summary>
/// The statements about a person's identity, which is stored in the row of the account (decision 84). An administrator
/// refers to it by its permanent id. Until something has set that column, the same subject or address ties the two.
/// </summary>
/// <remarks>The trigger follow_person applies the same match to the old values of a changed account.</remarks>
internal static class IdentitySql
{
    /// <summary>The value of administrator.person for somebody who is none of the users.</summary>
    public const long Nobody = 0;

    /// <summary>The id of the account of the administrator "a", or NULL.</summary>
    /// <remarks>With "+ 0", SQLite uses the index of the expression, and no engine that of the tenant.</remarks>
    public const string UserOfAdministrator =
        "CASE WHEN a.person IS NOT NULL THEN (SELECT p.id FROM account p "
        + "WHERE coalesce(p.permanent_id, p.id) = a.person + 0 AND p.tenant = a.tenant LIMIT 1) ELSE coalesce("
        + "(SELECT p.id FROM account p WHERE p.provider_subject = a.provider_subject AND p.tenant + 0 = a.tenant "
        + "AND p.folded <> 'postmaster' LIMIT 1), "
        + $"(SELECT p.id FROM account p WHERE p.folded = rtrim({UpToAt}, '@') AND p.folded <> 'postmaster' "
        + $"AND p.domain = (SELECT id FROM domain WHERE folded = substr(a.folded, length({UpToAt}) + 1)) "
        + "AND p.tenant + 0 = a.tenant AND (p.provider_subject IS NULL OR a.provider_subject IS NULL))) END";

    /// <summary>Joins the user "u" to "a". A shared mailbox counts only if it once was that person's own.</summary>
    public const string JoinUser =
        $"LEFT JOIN account u ON u.id = {UserOfAdministrator} AND (u.is_shared = 0 OR a.person IS NOT NULL) ";

    /// <summary>After <see cref="JoinUser"/>: the user is gone or cannot log in, so neither can "a".</summary>
    public const string IsLocked =
        "((u.id IS NULL AND a.person <> 0) OR u.suspended OR u.contained <> 0 OR u.is_shared <> 0)";

    /// <summary>Ties their administrators to the accounts in the array $1.</summary>
    public const string TieToAccounts =
        Tie + "AND u.id = ANY ($1)) WHERE a.person IS NULL "
        + "AND a.tenant IN (SELECT tenant FROM account WHERE id = ANY ($1))";

    /// <summary>Ties their administrators to the users of the domain $1 in the tenant $2.</summary>
    public const string TieToDomain =
        Tie + "AND u.domain + 0 = $1 AND u.is_shared = 0) WHERE a.person IS NULL AND a.tenant = $2";

    private const string Tie = "UPDATE administrator AS a SET person = (SELECT coalesce(u.permanent_id, u.id) "
        + $"FROM account u WHERE u.id = {UserOfAdministrator} ";

    /// <summary>The administrator's name up to and including its last "@".</summary>
    private const string UpToAt = "rtrim(a.folded, replace(a.folded, '@', ''))";

    /// <summary>Returns the tenant's account with that permanent id, unless it is removed.</summary>
    public static ValueTask<long?> FindAccountAsync(ISqlSession session, TenantId tenant, long id) =>
        session.NumberAsync(
            "SELECT id FROM account WHERE coalesce(permanent_id, id) = $2 AND tenant = $1", tenant.Value, id);

    /// <summary>Voids the tokens of users whom their provider or directory has turned off at that time.</summary>
    public static ValueTask<int> VoidLeaversAsync(ISqlSession session, long[] accounts, DateTimeOffset left) =>
        session.RunAsync(
            "UPDATE account SET void_before = $2 WHERE id = ANY ($1) AND coalesce(void_before, 0) < $2", accounts,
            (left - IdentityRules.Backdating).ToUnixTimeMilliseconds());

    /// <summary>
    /// Gives an account the permanent id of a person who returns. A removed account that has this id gets a new one.
    /// </summary>
    public static async ValueTask AssumeAsync(ISqlSession session, TenantId tenant, long account, long id)
    {
        _ = await session.RunAsync(
            "UPDATE administrator SET person = $3 WHERE tenant = $1 "
            + "AND person = (SELECT coalesce(permanent_id, id) FROM account WHERE id = $2)", tenant.Value, account, id)
            .ConfigureAwait(false);
        await RenewAsync(session, await session.NumbersAsync(
            "SELECT id FROM account WHERE coalesce(permanent_id, id) = $2 AND tenant = $1", -tenant.Value, id)
            .ConfigureAwait(false)).ConfigureAwait(false);
        var voidBefore = await session.NumberAsync(
            "DELETE FROM former_user WHERE tenant = $1 AND person = $2 RETURNING void_before", tenant.Value, id)
            .ConfigureAwait(false);
        _ = await session.RunAsync(
            "UPDATE account SET permanent_id = $2, void_before = CASE WHEN coalesce(void_before, 0) < $3 THEN $3 "
            + "ELSE void_before END WHERE id = $1", account, id, voidBefore ?? 0).ConfigureAwait(false);
    }

    /// <summary>Gives new ids to those of the accounts whose id stands for another person in their tenant.</summary>
    public static async ValueTask SeparateAsync(ISqlSession session, TenantId tenant, long[] arrived) =>
        await RenewAsync(session, await session.NumbersAsync(
            "SELECT x.id FROM account x WHERE x.id = ANY ($2) AND (SELECT p.id FROM account p "
            + "WHERE coalesce(p.permanent_id, p.id) = coalesce(x.permanent_id, x.id) AND abs(p.tenant) = $1 "
            + "AND p.id <> x.id LIMIT 1) IS NOT NULL", tenant.Value, arrived).ConfigureAwait(false))
            .ConfigureAwait(false);

    private static async ValueTask RenewAsync(ISqlSession session, IEnumerable<long> accounts) =>
        _ = await session.RunEachAsync(
            "UPDATE account SET permanent_id = $2 WHERE id = $1",
            accounts.Select(static object?[] (id) => [id, AdministratorStore.NewId() | IdentityRules.RandomIdMin]))
            .ConfigureAwait(false);
}
