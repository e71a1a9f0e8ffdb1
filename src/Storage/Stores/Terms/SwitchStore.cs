using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;

namespace MailCluster.Storage.Stores.Terms;

/// <summary>Stores switches. Logins and deliveries read them with the cached <see cref="AccountRecord"/>.</summary>
internal sealed class SwitchStore(ISqlEngine engine)
{
    // Both queries select the SwitchValues of the host, and then those of the tenant.
    private const string FindTenant = $"""
        SELECT host_switches_on, host_switches_off, {SwitchSql.OfPlan},
            0, switches_off, 0
        FROM tenant t WHERE id = $1
        """;

    private const string FindUser = $"""
        SELECT a.host_switches_on, a.host_switches_off, {SwitchSql.HostDefault},
            a.switches_on, a.switches_off, t.switches_off
        FROM account a JOIN tenant t ON t.id = a.tenant WHERE a.id = $1 AND t.id = $2
        """;

    private const string WriteTenant =
        "UPDATE tenant SET switches_off = $2, host_switches_off = $3, host_switches_on = $4 WHERE id = $1";

    private const string WriteUser = """
        UPDATE account SET switches_off = $2, switches_on = $3, host_switches_off = $4, host_switches_on = $5
        WHERE id = $1
        """;

    /// <param name="user">Null for the tenant's defaults.</param>
    public ValueTask<PartySwitches?> FindAsync(
        TenantId tenant, AccountRecord? user, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => ReadAsync(session, tenant, user), cancellationToken);

    /// <param name="user">Null for the tenant's defaults.</param>
    /// <param name="change">Runs inside the transaction.</param>
    public Task<DirectoryChange> ChangeAsync(
        TenantId tenant, AccountRecord? user, Func<PartySwitches, PartySwitches> change,
        CancellationToken cancellationToken)
    {
        var notice = user is null ? ChangeNotice.Of(tenant) : ChangeNotice.Of(user);
        return engine.ChangeAsync(
            DirectoryScope.Of(tenant), notice, session => ChangeAsync(session, tenant, user, change),
            cancellationToken);
    }

    private static async ValueTask<DirectoryChange> ChangeAsync(
        ISqlSession session, TenantId tenant, AccountRecord? user, Func<PartySwitches, PartySwitches> change)
    {
        if (await ReadAsync(session, tenant, user).ConfigureAwait(false) is not { } old)
        {
            return DirectoryChange.NotFound;
        }

        var (host, own) = change(old);
        if (user is null)
        {
            return await session.ChangeRowAsync(WriteTenant, tenant.Value, (long)own.Off, (long)host.Off, (long)host.On)
                .ConfigureAwait(false);
        }

        return await session.ChangeRowAsync(
            WriteUser, user.Id.Value, (long)own.Off, (long)own.On, (long)host.Off, (long)host.On).ConfigureAwait(false);
    }

    private static ValueTask<PartySwitches?> ReadAsync(ISqlSession session, TenantId tenant, AccountRecord? user)
    {
        if (user is null)
        {
            return session.FindAsync(FindTenant, Read, tenant.Value);
        }

        return session.FindAsync(FindUser, Read, user.Id.Value, tenant.Value);
    }

    private static PartySwitches Read(ISqlRow row) => new(Host: Values(row, first: 0), Tenant: Values(row, first: 3));

    private static SwitchValues Values(ISqlRow row, int first) => new(
        On: (UserSwitches)row.Number(first),
        Off: (UserSwitches)row.Number(first + 1),
        OffByDefault: (UserSwitches)row.Number(first + 2));
}
