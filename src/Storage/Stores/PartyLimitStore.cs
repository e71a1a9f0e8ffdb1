using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Storage.Stores;

/// <summary>Changes the host's and the tenant's limits together. <see cref="QuotaStore"/> reads them.</summary>
internal sealed class PartyLimitStore(ISqlEngine engine)
{
    /// <param name="change">Runs inside the transaction. If it returns null, nothing is written.</param>
    /// <returns>Conflict if nothing was to be written.</returns>
    public Task<DirectoryChange> ChangeAsync(
        LimitTarget target, LimitLevel level, Func<LimitLevels, PartyLimits?> change,
        CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            QuotaStore.ScopeOf(target), new ChangeNotice(null, Limits: true),
            async session =>
            {
                if (await QuotaStore.FindAsync(session, target).ConfigureAwait(false) is not { } found)
                {
                    return DirectoryChange.NotFound;
                }

                if (change(found) is not var (storage, warning, retention))
                {
                    return DirectoryChange.Conflict;
                }

                var (table, where, key) = QuotaStore.RowOf(target, found);
                object?[] own = level == LimitLevel.Tenant ? []
                    : [storage.At(Party.Tenant, level), retention.At(Party.Tenant, level)];
                return await session.ChangeRowAsync(
                    $"UPDATE {table} SET {QuotaStore.SetLimits}"
                    + $"{(own is [] ? "" : ", own_storage_octets = $5, own_retention_days = $6")} WHERE {where}",
                    [
                        key, storage.At(Party.Host, level), warning.At(Party.Host, level),
                        retention.At(Party.Host, level), .. own,
                    ]).ConfigureAwait(false);
            },
            cancellationToken);

    /// <summary>Returns whether a party has set a longer retention time below a tenant or a domain.</summary>
    /// <param name="domain">Null for the whole tenant.</param>
    public async ValueTask<bool> HasLongerRetentionAsync(
        TenantId tenant, string? domain, Party party, long days, CancellationToken cancellationToken)
    {
        var longer = $"{(party == Party.Host ? "" : "own_")}retention_days NOT BETWEEN 0 AND $2";
        return await engine.ReadAsync(
            session => domain is null
                ? session.NumberAsync(
                    $"SELECT id FROM domain WHERE tenant = $1 AND {longer} "
                    + $"UNION ALL SELECT id FROM account WHERE tenant = $1 AND {longer} LIMIT 1", tenant.Value, days)
                : session.NumberAsync(
                    $"SELECT id FROM account WHERE domain = (SELECT id FROM domain WHERE folded = $1) AND {longer} "
                    + "LIMIT 1", Folded.Domain(domain), days),
            cancellationToken).ConfigureAwait(false) is not null;
    }
}
