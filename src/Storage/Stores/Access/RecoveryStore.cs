using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Storage.Stores.Access;

/// <param name="Holder">The permanent id of the user who has the address, or 0 if it is at another server.</param>
internal sealed record RecoveryAddress(string Address, long Holder)
{
    public static RecoveryAddress? Read(ISqlRow row, int column) =>
        row.IsNull(column) ? null : new(row.Text(column), row.Number(column + 1));
}

/// <param name="Pending">The address whose confirmation link is still valid.</param>
/// <param name="Language">The language of the tenant.</param>
internal sealed record RecoveryState(bool IsForbidden, RecoveryAddress? Confirmed, string? Pending, string? Language);

/// <summary>Stores the recovery addresses of users and administrators, and whether a tenant may have any.</summary>
internal sealed class RecoveryStore(ISqlEngine engine, TimeProvider time)
{
    private const long ByTenant = 1;
    private const long ByHost = 2;

    /// <summary>Deletes the addresses and links of these logins, and any invitation that may have gone there.</summary>
    public static async ValueTask<int> ForgetAsync(ISqlSession session, params long[] logins) =>
        await session.RunAsync(
            "DELETE FROM invitation WHERE owner IN (SELECT owner FROM recovery_address WHERE owner = ANY ($1))", logins)
            .ConfigureAwait(false)
        + await session.RunAsync("DELETE FROM recovery_address WHERE owner = ANY ($1)", logins).ConfigureAwait(false)
        + await session.RunAsync("DELETE FROM account_link WHERE owner = ANY ($1)", logins).ConfigureAwait(false);

    /// <summary>Like <see cref="ForgetAsync"/>, for a user and the administrators who are the same person.</summary>
    public static async ValueTask ForgetPersonAsync(ISqlSession session, AccountRecord user)
    {
        var administrators = await session.NumbersAsync(
            $"SELECT -a.id FROM administrator a WHERE a.tenant = $1 AND {IdentitySql.UserOfAdministrator} = $2",
            user.Tenant.Value, user.Id.Value).ConfigureAwait(false);
        _ = await ForgetAsync(session, [user.Id.Value, .. administrators]).ConfigureAwait(false);
    }

    /// <summary>Keeps the address to which an accepted invitation was mailed, if its sender asked for that.</summary>
    public static async ValueTask AdoptAsync(ISqlSession session, byte[] hash) => _ = await session.RunAsync(
        "INSERT INTO recovery_address (owner, address, holder) SELECT owner, address, holder FROM account_link "
        + "WHERE hash = $1 ON CONFLICT DO NOTHING", hash).ConfigureAwait(false);

    /// <summary>Replaces the address, and ends the links that were sent to the old one.</summary>
    public static async ValueTask<bool> SetAsync(ISqlSession session, long login, RecoveryAddress address)
    {
        _ = await ForgetAsync(session, login).ConfigureAwait(false);
        return await session.RunAsync(
            "INSERT INTO recovery_address (owner, address, holder) VALUES ($1, $2, $3)", login, address.Address,
            address.Holder).ConfigureAwait(false) > 0;
    }

    /// <summary>Recovery counts as forbidden for the staff of the host.</summary>
    public async ValueTask<RecoveryState> FindAsync(Invitee person, CancellationToken cancellationToken) =>
        await engine.ReadAsync(
            session => session.FindAsync(
                "SELECT t.forbids_recovery, r.address, r.holder, (SELECT min(l.address) FROM account_link l "
                + "WHERE l.owner = $2 AND l.kind = $3 AND l.version = $4 AND l.expires > $5), t.language "
                + "FROM tenant t LEFT JOIN recovery_address r ON r.owner = $2 WHERE t.id = $1",
                static row => new RecoveryState(
                    row.Number(0) != 0, RecoveryAddress.Read(row, 1), row.TextOrNull(3), row.TextOrNull(4)),
                person.Tenant?.Value ?? 0, person.LoginId, (long)AccountLinkKind.Confirmation, person.Version,
                time.GetUtcNow().ToUnixTimeMilliseconds()),
            cancellationToken).ConfigureAwait(false) ?? new(true, null, null, null);

    public Task RemoveAsync(long login, CancellationToken cancellationToken) => engine.ChangeAsync(
        DirectoryScope.OfLogin(login), session => ForgetAsync(session, login), static _ => default, cancellationToken);

    public async ValueTask<bool> IsAllowedAsync(TenantId tenant, CancellationToken cancellationToken) =>
        await engine.ReadAsync(
            session => session.NumberAsync("SELECT forbids_recovery FROM tenant WHERE id = $1", tenant.Value),
            cancellationToken).ConfigureAwait(false) == 0;

    /// <returns>NotFound also if a tenant tries to change what the host has forbidden.</returns>
    public Task<DirectoryChange> AllowAsync(
        TenantId tenant, bool isAllowed, bool byHost, CancellationToken cancellationToken)
    {
        var party = byHost ? ByHost : ByTenant;
        return engine.ChangeAsync(
            DirectoryScope.Of(tenant), default(ChangeNotice),
            session => session.ChangeRowAsync(
                "UPDATE tenant SET forbids_recovery = $2 WHERE id = $1 AND forbids_recovery <= $3", tenant.Value,
                isAllowed ? 0 : party, party),
            cancellationToken);
    }
}
