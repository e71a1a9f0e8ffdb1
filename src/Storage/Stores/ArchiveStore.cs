using MailCluster.Actors.Accounts;
using MailCluster.Actors.Delivery;
using MailCluster.Shared;
using MailCluster.Shared.Text;

namespace MailCluster.Storage.Stores;

/// <summary>Stores and caches the tenants' archive addresses. All nodes are notified of a change.</summary>
internal sealed class ArchiveStore : IArchiveStore, IDisposable
{
    private const int TenantsMax = 20_000;

    private const string Find =
        "SELECT address, is_remote, coalesce((SELECT d.name FROM domain d WHERE d.tenant = $1 ORDER BY d.id LIMIT 1), "
        + "'') FROM tenant_archive WHERE tenant = $1";

    private static readonly TimeSpan CacheLifetime = TimeSpan.FromMinutes(10);

    private readonly ISqlEngine _engine;
    private readonly BoundedCache<TenantId, ArchiveTarget?> _targets;

    public ArchiveStore(ISqlEngine engine, TimeProvider time)
    {
        _engine = engine;
        _targets = new(TenantsMax, CacheLifetime, time);
        Tenants = OwnerQuery.Archives.NewCache(engine, CacheLifetime, time);
        engine.LimitsChanged += Clear;
        engine.DirectoryChanged += ClearTargets;
    }

    public OwnerCache Tenants { get; }

    public async ValueTask<ArchiveTarget?> FindAsync(TenantId tenant)
    {
        if (!_targets.TryGet(tenant, out var target))
        {
            var version = _targets.Version;
            target = await _engine.ReadAsync(
                session => session.FindAsync(
                    Find,
                    row => new ArchiveTarget(tenant, row.Text(0), row.Number(1) != 0, DomainName.ToAscii(row.Text(2))),
                    tenant.Value),
                CancellationToken.None).ConfigureAwait(false);
            _targets.Set(tenant, target, version);
        }

        return target;
    }

    /// <param name="target">Null ends the copies.</param>
    public Task SetAsync(TenantId tenant, ArchiveTarget? target, CancellationToken cancellationToken) =>
        _engine.ChangeAsync(
            DirectoryScope.Of(tenant),
            session => target is null
                ? session.RunAsync("DELETE FROM tenant_archive WHERE tenant = $1", tenant.Value)
                : session.RunAsync(
                    "INSERT INTO tenant_archive (tenant, address, is_remote) SELECT id, $2, $3 FROM tenant "
                    + "WHERE id = $1 ON CONFLICT (tenant) DO UPDATE "
                    + "SET address = excluded.address, is_remote = excluded.is_remote",
                    tenant.Value, target.Address, target.IsRemote ? 1 : 0),
            static rows => new ChangeNotice(null, Limits: rows > 0), cancellationToken);

    public void Dispose()
    {
        _engine.LimitsChanged -= Clear;
        _engine.DirectoryChanged -= ClearTargets;
    }

    private void Clear()
    {
        _targets.Clear();
        Tenants.Clear();
    }

    /// <summary>A rename may have changed the address or the tenant's domain.</summary>
    private void ClearTargets(string domain) => _targets.Clear();
}
