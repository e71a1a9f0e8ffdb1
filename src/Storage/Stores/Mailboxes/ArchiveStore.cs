using MailCluster.Actors.Profiles;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Mailboxes;

/// <summary>Stores the tenants' archive addresses. All nodes are notified of a change.</summary>
internal sealed class ArchiveStore(ISqlEngine engine)
{
    /// <param name="target">Null ends the copies.</param>
    public Task SetAsync(TenantId tenant, ArchiveTarget? target, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(tenant),
            session => target is null
                ? session.RunAsync("DELETE FROM tenant_archive WHERE tenant = $1", tenant.Value)
                : session.RunAsync(
                    "INSERT INTO tenant_archive (tenant, address, is_remote) SELECT id, $2, $3 FROM tenant "
                    + "WHERE id = $1 ON CONFLICT (tenant) DO UPDATE "
                    + "SET address = excluded.address, is_remote = excluded.is_remote, told = 0",
                    tenant.Value, target.Address, target.IsRemote ? 1 : 0),
            rows => rows > 0 ? ChangeNotice.Of(tenant, Topics.Mail) : default, cancellationToken);
}
