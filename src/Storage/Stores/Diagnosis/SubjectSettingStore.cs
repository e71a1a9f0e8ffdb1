using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Diagnosis;

/// <summary>Stores which tenants have the trace record their subjects. All nodes are notified of a change.</summary>
internal sealed class SubjectSettingStore(ISqlEngine engine)
{
    public async Task SetAsync(TenantId tenant, bool isOn, CancellationToken cancellationToken)
    {
        var sql = isOn ? "INSERT INTO tenant_trace (tenant) SELECT id FROM tenant WHERE id = $1 ON CONFLICT DO NOTHING"
            : "DELETE FROM tenant_trace WHERE tenant = $1";
        await engine.ChangeAsync(
            DirectoryScope.Of(tenant),
            session => session.RunAsync(sql, tenant.Value),
            rows => rows > 0 ? ChangeNotice.Of(tenant, Topics.Mail) : default,
            cancellationToken).ConfigureAwait(false);
    }
}
