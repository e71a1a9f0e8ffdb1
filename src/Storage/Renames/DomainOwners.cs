using MailCluster.Shared;
using MailCluster.Shared.Text;

namespace MailCluster.Storage.Renames;

/// <summary>Says since when a tenant has had its domains. Older records under these names belong to others.</summary>
internal sealed class DomainOwners(ISqlEngine engine)
{
    /// <summary>Returns the times by the domains' ASCII names.</summary>
    public async ValueTask<Dictionary<string, DateTimeOffset>> ListAsync(
        TenantId tenant, CancellationToken cancellationToken) => (await engine.ReadAsync(
        session => session.ListAsync(
            "SELECT name, owned_since FROM domain WHERE tenant = $1",
            static row => (Name: DomainName.ToAscii(row.Text(0)), Since: row.Time(1)), tenant.Value),
        cancellationToken).ConfigureAwait(false)).DistinctBy(static row => row.Name).ToDictionary();
}
