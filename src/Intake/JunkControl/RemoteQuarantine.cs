using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Storage;
using MailCluster.Remote.Signing;
using MailCluster.Storage.Stores.Filters;

namespace MailCluster.Intake.JunkControl;

/// <summary>Quarantines queued copies that can be neither delivered nor bounced.</summary>
internal sealed class RemoteQuarantine(QuarantineRows rows, QuarantineStore store, IBodyStore bodies)
    : IRemoteQuarantine
{
    public async ValueTask<SpoolRow?> PrepareAsync(SpoolRow row, DomainRecord domain, string reason)
    {
        if (await rows.FindRoomAsync(domain.Tenant, CancellationToken.None) is not { } keepFor)
        {
            return null;
        }

        var summary = await MessageSummary.ReadAsync(
            new StoredOctets(bodies, row.Body, row.Octets), CancellationToken.None);
        var entry = new QuarantineEntry(
            QuarantineRows.Parked(row, domain.Tenant), domain.Id, row.Queued + keepFor, summary.Author, summary.Subject,
            reason)
        {
            Tenant = domain.Tenant,
        };
        await store.AddAsync([entry], CancellationToken.None);
        return entry.Row;
    }
}
