using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;

namespace MailCluster.Storage.Stores;

/// <summary>The switches that a user or tenant has set. All others follow the default.</summary>
internal sealed record StoredSwitches(UserSwitches On, UserSwitches Off, UserSwitches OffByDefault)
{
    public bool IsOn(UserSwitches one) => !Off.HasFlag(one) && (On.HasFlag(one) || !OffByDefault.HasFlag(one));
}

/// <summary>Stores switches. Logins and deliveries read them with the cached <see cref="AccountRecord"/>.</summary>
internal sealed class SwitchStore(ISqlEngine engine)
{
    /// <param name="user">Null for the tenant's defaults.</param>
    public ValueTask<StoredSwitches?> FindAsync(
        TenantId tenant, AccountRecord? user, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => ReadAsync(session, tenant, user), cancellationToken);

    /// <param name="user">Null for the tenant's defaults.</param>
    /// <param name="change">Runs inside the transaction.</param>
    public Task<DirectoryChange> ChangeAsync(
        TenantId tenant, AccountRecord? user, Func<StoredSwitches, StoredSwitches> change,
        CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(tenant), new ChangeNotice(user?.DomainName ?? ChangeTopic.Of(tenant)),
            async session =>
            {
                if (await ReadAsync(session, tenant, user).ConfigureAwait(false) is not { } old)
                {
                    return DirectoryChange.NotFound;
                }

                var (on, off, _) = change(old);
                return user is null
                    ? await session.ChangeRowAsync(
                        "UPDATE tenant SET switches_off = $2 WHERE id = $1", tenant.Value, (long)off)
                        .ConfigureAwait(false)
                    : await session.ChangeRowAsync(
                        "UPDATE account SET switches_off = $2, switches_on = $3 WHERE id = $1", user.Id.Value,
                        (long)off, (long)on).ConfigureAwait(false);
            },
            cancellationToken);

    private static ValueTask<StoredSwitches?> ReadAsync(ISqlSession session, TenantId tenant, AccountRecord? user) =>
        user is null
            ? session.FindAsync("SELECT 0, switches_off, 0 FROM tenant WHERE id = $1", Read, tenant.Value)
            : session.FindAsync(
                "SELECT a.switches_on, a.switches_off, t.switches_off FROM account a JOIN tenant t ON t.id = a.tenant "
                + "WHERE a.id = $1 AND t.id = $2", Read, user.Id.Value, tenant.Value);

    private static StoredSwitches Read(ISqlRow row) =>
        new((UserSwitches)row.Number(0), (UserSwitches)row.Number(1), (UserSwitches)row.Number(2));
}
