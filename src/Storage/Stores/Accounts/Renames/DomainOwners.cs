using MailCluster.Shared;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Accounts.References;

namespace MailCluster.Storage.Stores.Accounts.Renames;

/// <summary>Says when a tenant had which domain names. Other records under these names belong to others.</summary>
/// <param name="periods">The present and the former names of its domains, by their ASCII form.</param>
internal sealed class OwnedNames(ILookup<string, NamePeriod> periods)
{
    private readonly Dictionary<DomainId, DateTimeOffset> _acquired = periods.SelectMany(static name => name)
        .GroupBy(static period => period.Domain, static period => period.Since)
        .ToDictionary(static domain => domain.Key, static domain => domain.Min());

    /// <summary>Checks an address as it was recorded at that time.</summary>
    public bool HadAddress(string? address, DateTimeOffset time) =>
        PeriodsOf(address).Any(period => time >= period.Since && time <= period.Ended);

    /// <summary>Checks a mailbox by its present address, whatever name its domain had at that time.</summary>
    public bool HadMailbox(string address, DateTimeOffset time) =>
        PeriodsOf(address).Any(period => IsPresent(period) && time >= _acquired[period.Domain]);

    private static bool IsPresent(NamePeriod period) => period.Ended == DateTimeOffset.MaxValue;

    private IEnumerable<NamePeriod> PeriodsOf(string? address) =>
        address is null ? [] : periods[DomainName.ToAscii(address[(address.LastIndexOf('@') + 1)..])];
}

internal sealed class DomainOwners(ISqlEngine engine)
{
    public ValueTask<OwnedNames> ListAsync(TenantId tenant, CancellationToken cancellationToken) => engine.ReadAsync(
        async session =>
        {
            var present = await session.ListAsync(
                "SELECT id, name, owned_since FROM domain WHERE tenant = $1",
                static row => new NamePeriod(
                    new(row.Number(0)), DomainName.ToAscii(row.Text(1)), row.Time(2), DateTimeOffset.MaxValue),
                tenant.Value).ConfigureAwait(false);
            var former = await FormerNames.ListAsync(session, tenant).ConfigureAwait(false);
            return new OwnedNames(present.Concat(former).ToLookup(static period => period.Name));
        },
        cancellationToken);

    public async ValueTask<IEnumerable<string>> ListFormerAsync(TenantId tenant, CancellationToken cancellationToken) =>
        (await engine.ReadAsync(session => FormerNames.ListAsync(session, tenant), cancellationToken)
            .ConfigureAwait(false)).Select(static period => period.Name);
}
