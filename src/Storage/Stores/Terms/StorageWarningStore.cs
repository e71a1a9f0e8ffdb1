using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Outbound.Webhooks;

namespace MailCluster.Storage.Stores.Terms;

/// <param name="IsMarked">The tenant was nearly full at the last check, and its event has been queued.</param>
internal sealed record TenantLevel(TenantId Id, string Name, long Used, long? Limit, bool IsMarked, bool IsMailed);

/// <summary>Marks the tenants that are nearly full, so that each crossing causes one warning.</summary>
internal sealed class StorageWarningStore(ISqlEngine engine)
{
    private const long RecipientsMax = 20;

    private const string List =
        $"SELECT t.id, t.name, {PlanSql.Octets}, {PlanSql.TotalOctets}, "
        + "(SELECT w.is_mailed FROM storage_warning w WHERE w.tenant = t.id) FROM (SELECT * FROM "
        + "(SELECT id, name, plan, total_octets FROM tenant WHERE (plan IS NOT NULL OR total_octets IS NOT NULL) "
        + "AND id > $1 ORDER BY id LIMIT $2) limited UNION SELECT id, name, plan, total_octets FROM tenant WHERE id IN "
        + "(SELECT tenant FROM storage_warning WHERE tenant > $1 ORDER BY tenant LIMIT $2) ORDER BY id LIMIT $2) t "
        + "ORDER BY t.id";

    private const string Administrators =
        $"SELECT DISTINCT u.id FROM administrator a {IdentitySql.JoinUser}WHERE a.tenant = $1 AND a.role = $2 "
        + $"AND u.id IS NOT NULL AND NOT {IdentitySql.IsLocked} ORDER BY u.id LIMIT $3";

    private const string Remote =
        $"SELECT a.id FROM administrator a {IdentitySql.JoinUser}JOIN recovery_address r ON r.owner = -a.id "
        + $"WHERE a.tenant = $1 AND a.role = $2 AND u.id IS NULL AND {IdentitySql.IsLocked} IS NOT TRUE "
        + "ORDER BY a.id LIMIT $3";

    private const string Postmaster = "SELECT id FROM account WHERE folded = 'postmaster' "
        + "AND domain = (SELECT min(id + 0) FROM domain WHERE tenant = $1)";

    /// <summary>Lists the tenants that may have a storage limit or are marked, by id.</summary>
    public ValueTask<ImmutableArray<TenantLevel>> ListAsync(long after, int limit, CancellationToken cancel) =>
        engine.ReadAsync(
            session => session.ListAsync(
                List,
                static row => new TenantLevel(
                    new(row.Number(0)), row.Text(1), row.Number(2), row.NumberOrNull(3), !row.IsNull(4),
                    row.NumberOrNull(4) == 1),
                after, (long)limit),
            cancel);

    /// <summary>Lists the mailboxes of the administrators, or else that of the oldest domain's postmaster.</summary>
    public ValueTask<ImmutableArray<long>> ListRecipientsAsync(TenantId tenant, long role, CancellationToken cancel) =>
        engine.ReadAsync(
            async session =>
            {
                var administrators = await session.NumbersAsync(Administrators, tenant.Value, role, RecipientsMax)
                    .ConfigureAwait(false);
                if (!administrators.IsEmpty)
                {
                    return administrators;
                }

                return await session.NumbersAsync(Postmaster, tenant.Value).ConfigureAwait(false);
            },
            cancel);

    /// <summary>Lists the administrators who have a recovery address and no mailbox.</summary>
    public ValueTask<List<AdministratorRow>> ListRemoteAsync(TenantId tenant, long role, CancellationToken cancel) =>
        engine.ReadAsync(
            async session =>
            {
                List<AdministratorRow> rows = [];
                var ids = await session.NumbersAsync(Remote, tenant.Value, role, RecipientsMax).ConfigureAwait(false);
                foreach (var id in ids)
                {
                    if (await AdministratorStore.FindAsync(session, id).ConfigureAwait(false) is { } row)
                    {
                        rows.Add(row);
                    }
                }

                return rows;
            },
            cancel);

    /// <summary>Marks the tenant and queues the event in one commit.</summary>
    /// <returns>False if the tenant is marked already, or is terminated.</returns>
    public Task<bool> MarkAsync(WebhookEvent happened, CancellationToken cancel) => engine.WriteAsync(
        async session =>
        {
            if (await session.RunAsync(
                "INSERT INTO storage_warning (tenant, is_mailed) SELECT id, 0 FROM tenant t WHERE id = $1 "
                + $"AND {HostLockSql.OfTenant} <> {HostLock.Terminated:D} ON CONFLICT DO NOTHING",
                happened.Tenant.Value).ConfigureAwait(false) == 0)
            {
                return false;
            }

            _ = await session.QueueAsync(happened).ConfigureAwait(false);
            return true;
        },
        cancel);

    public Task SetMailedAsync(TenantId tenant, CancellationToken cancel) => engine.WriteAsync(
        session => session.RunAsync("UPDATE storage_warning SET is_mailed = 1 WHERE tenant = $1", tenant.Value),
        cancel);

    public Task ClearAsync(TenantId tenant, CancellationToken cancel) => engine.WriteAsync(
        session => session.RunAsync("DELETE FROM storage_warning WHERE tenant = $1", tenant.Value), cancel);
}
