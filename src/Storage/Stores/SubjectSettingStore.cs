using MailCluster.Actors.Accounts;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores;

/// <summary>Stores which tenants have the trace record their subjects. All nodes are notified of a change.</summary>
internal sealed class SubjectSettingStore : IDisposable
{
    private static readonly TimeSpan CacheLifetime = TimeSpan.FromMinutes(10);

    private readonly ISqlEngine _engine;

    public SubjectSettingStore(ISqlEngine engine, TimeProvider time)
    {
        _engine = engine;
        Tenants = OwnerQuery.Subjects.NewCache(engine, CacheLifetime, time);
        engine.LimitsChanged += Tenants.Clear;
    }

    public OwnerCache Tenants { get; }

    public async Task SetAsync(TenantId tenant, bool isOn, CancellationToken cancellationToken)
    {
        var sql = isOn ? "INSERT INTO tenant_trace (tenant) SELECT id FROM tenant WHERE id = $1 ON CONFLICT DO NOTHING"
            : "DELETE FROM tenant_trace WHERE tenant = $1";
        await _engine.ChangeAsync(
            DirectoryScope.Of(tenant),
            session => session.RunAsync(sql, tenant.Value), static rows => new ChangeNotice(null, Limits: rows > 0),
            cancellationToken).ConfigureAwait(false);
    }

    public void Dispose() => _engine.LimitsChanged -= Tenants.Clear;
}
