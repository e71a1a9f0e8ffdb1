using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Shared;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Mailboxes.Removed;

/// <summary>Checks that a tenant's restore stays within the quotas. Only the host may restore beyond them.</summary>
internal sealed class RestoreRoom(IRemovedStore removed, IQuotaStore store, MailboxQuotas quotas, ISqlEngine engine)
{
    private const string RemovedUserOctets =
        "SELECT (SELECT CAST(sum(octets) AS bigint) FROM folder f WHERE f.mailbox = a.id) "
        + "+ (SELECT collection_octets FROM mailbox WHERE id = a.id) FROM account a WHERE "
        + "removed >= 0 AND removed_from = $1 AND folded = $2 || '/' || id AND tenant = $3 "
        + "ORDER BY removed DESC, id DESC LIMIT 1";

    private static readonly Refusal s_full = Refusal.Full(
        "The mail does not fit", "Restoring it would exceed a storage quota. Free some space, or ask the host.");

    public async Task<Refusal?> CheckMessagesAsync(
        AccountRecord account, Func<RemovedMessage, bool> isWanted, CancellationToken cancellationToken)
    {
        var (mailbox, octets, after) = (account.Id.Mailbox, 0L, default(MessageNumber));
        while (await removed.ListMessagesAsync(mailbox, after, PageRequest.RowsMax, cancellationToken)
            is [.., var last] rows)
        {
            octets += rows.Where(row => !row.IsRestored && isWanted(row)).Sum(static row => (long)row.Octets);
            after = last.Number;
        }

        return octets == 0 || await quotas.HasRoomAsync(mailbox, octets, cancellationToken) ? null : s_full;
    }

    public async Task<Refusal?> CheckUserAsync(
        string localPart, DomainRecord domain, CancellationToken cancellationToken)
    {
        var octets = await engine.ReadAsync(
            session => session.NumberAsync(
                RemovedUserOctets, Folded.Domain(domain.Name), Folded.LocalPart(localPart), -domain.Tenant.Value),
            cancellationToken);
        var total = await engine.ReadAsync(
            session => session.NumberAsync(
                $"SELECT {PlanSql.TotalOctets} FROM tenant t WHERE id = $1", domain.Tenant.Value),
            cancellationToken);
        return octets > 0 && await store.UsedByTenantAsync(domain.Tenant, cancellationToken) + octets > total
            ? s_full : null;
    }
}
