using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Access;

/// <summary>Stores <see cref="AccountRecord.IsMaster"/>. A move to another tenant clears it.</summary>
internal sealed class MasterLoginStore(ISqlEngine engine)
{
    private const string Address = "a.local_part || '@' || d.name";

    public ValueTask<ImmutableArray<string>> ListAsync(
        TenantId tenant, string after, int limit, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            $"SELECT {Address} FROM domain d JOIN account a ON a.domain = d.id "
            + $"WHERE d.tenant = $1 AND a.is_master <> 0 AND {Address} > $2 ORDER BY 1 LIMIT $3",
            static row => row.Text(0), tenant.Value, after, limit),
        cancellationToken);

    /// <summary>Granting also revokes the links and the recovery address, which the help desk may control.</summary>
    public Task<DirectoryChange> SetAsync(AccountRecord user, bool isMaster, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(user), ChangeNotice.Of(user),
            async session =>
            {
                if (isMaster)
                {
                    _ = await session.RunAsync("DELETE FROM invitation WHERE owner = $1", user.Id.Value)
                        .ConfigureAwait(false);
                }

                if (isMaster && !user.IsMaster)
                {
                    _ = await RecoveryStore.ForgetAsync(session, user.Id.Value).ConfigureAwait(false);
                }

                return await session.ChangeRowAsync(
                    "UPDATE account SET is_master = $3 WHERE id = $1 AND tenant = $2", user.Id.Value,
                    user.Tenant.Value, isMaster ? 1L : 0L).ConfigureAwait(false);
            },
            cancellationToken);
}
