using System.Globalization;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Storage.Stores.Migration.Settings;

/// <summary>Gives an imported, moved or restored user or tenant its permanent id, unless another one has it.</summary>
internal static class SavedIds
{
    /// <summary>Returns the permanent id in a row, or null if it has no valid one.</summary>
    public static long? Of(SavedRow? row) => long.TryParse(
        row?.GetValueOrDefault(DeclaredColumn.PermanentIdName), NumberStyles.None, CultureInfo.InvariantCulture,
        out var id) && id > 0 ? id : null;

    /// <returns>Why the owner keeps its present id, or null.</returns>
    public static ValueTask<string?> TakeAsync(
        ISqlSession session, SettingsOwner owner, long id, WriteOptions options) => owner.Kind == OwnerKind.User
        ? TakeForUserAsync(session, owner.Id, id, options) : TakeForTenantAsync(session, owner.Id, id, options);

    /// <summary>Returns whether a provider knows the account and the saved user as two people.</summary>
    public static async ValueTask<bool> IsNamesakeAsync(ISqlSession session, long account, SavedRow? saved)
    {
        var (subject, externalId) = (Value("provider_subject"), Value("external_id"));
        return (subject ?? externalId) is not null && await session.ListAsync(
            "SELECT provider_subject, external_id FROM account WHERE id = $1",
            static row => (row.TextOrNull(0), row.TextOrNull(1)), account).ConfigureAwait(false)
                is [var (ownSubject, ownId)]
            && (subject is not null && ownSubject?.Split('=')[0] == subject.Split('=')[0] ? ownSubject != subject
                : externalId is not null && ownId is not null && ownId != externalId);

        string? Value(string name) => saved?.GetValueOrDefault(name);
    }

    /// <summary>Returns whether the id is that of a leaver, whom an older copy must not let in again.</summary>
    public static async ValueTask<bool> WasDeactivatedAsync(ISqlSession session, SettingsOwner owner, long id) =>
        owner.Kind == OwnerKind.User && await session.NumberAsync(
            "SELECT was_deactivated FROM former_user WHERE tenant = (SELECT tenant FROM account WHERE id = $1) "
            + "AND person = $2", owner.Id, id).ConfigureAwait(false) == 1;

    /// <summary>Returns whether another group or administrator of the tenant has the row's id.</summary>
    public static async ValueTask<bool> IsTakenAsync(ISqlSession session, string table, long tenant, SavedRow row) =>
        await session.NumberAsync(
            $"SELECT id FROM {table} WHERE tenant = $1 AND coalesce(permanent_id, id) = $2", tenant, Of(row) ?? 0)
            .ConfigureAwait(false) is not null;

    /// <summary>A removed user gives the id up, unless it is a row number that two people may have had.</summary>
    private static async ValueTask<string?> TakeForUserAsync(
        ISqlSession session, long account, long id, WriteOptions options)
    {
        if (await session.ListAsync(
            "SELECT x.tenant, (SELECT count(*) FROM account p WHERE coalesce(p.permanent_id, p.id) = $2 "
            + "AND p.id <> x.id AND abs(p.tenant) = x.tenant "
            + "AND (p.tenant > 0 OR ($2 < $3 AND p.folded <> x.folded || '/' || p.id))) FROM account x WHERE x.id = $1",
            static row => (new TenantId(row.Number(0)), row.Number(1)), account, id, IdentityRules.RandomIdMin)
            .ConfigureAwait(false) is not [var (tenant, others)])
        {
            return null;
        }

        if (others == 0 && !options.IsDryRun)
        {
            await IdentitySql.AssumeAsync(session, tenant, account, id).ConfigureAwait(false);
        }

        return others == 0 ? null : "another user of the tenant has this id, so SCIM must look the user up again";
    }

    /// <summary>
    /// Tenants from two clusters of 0.7.0 can have the same number. Two providers would then share a redirect URI,
    /// which RFC 9700 §4.4.2.2 advises against, so an edited export must not bring that about.
    /// </summary>
    private static async ValueTask<string?> TakeForTenantAsync(
        ISqlSession session, long tenant, long id, WriteOptions options)
    {
        var others = await session.NumbersAsync(
            "SELECT (SELECT count(*) FROM login_provider p WHERE p.tenant = t.id) FROM tenant t "
            + "WHERE coalesce(t.permanent_id, t.id) = $2 AND t.id <> $1", tenant, id).ConfigureAwait(false);
        if (others.Any(providers =>
            id >= IdentityRules.RandomIdMin || (providers > 0 && options.Authority < Authority.Trusted)))
        {
            return "another tenant has this id, so single sign-on gets a new redirect URI";
        }

        _ = options.IsDryRun ? 0 : await session.RunAsync(
            "UPDATE tenant SET permanent_id = $2 WHERE id = $1", tenant, id).ConfigureAwait(false);
        return null;
    }
}
