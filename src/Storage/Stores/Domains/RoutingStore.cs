using MailCluster.Actors.Storage;
using MailCluster.Shared.Sending;

namespace MailCluster.Storage.Stores.Domains;

/// <summary>Stores the routing of domains and their last known MX. Both are read with the domain.</summary>
internal sealed class RoutingStore(ISqlEngine engine)
{
    private const string SetLocation = """
        INSERT INTO domain_mx (domain, name, state, checked, location)
        SELECT id, name, 'unknown', 0, $3 FROM domain WHERE id = $1 AND name = $2
        ON CONFLICT (domain) DO UPDATE SET name = excluded.name, location = excluded.location, checked = 0
        WHERE domain_mx.location <> excluded.location OR domain_mx.name <> excluded.name
        """;

    public Task SetAsync(DomainRecord domain, DomainRouting routing, CancellationToken cancel) => engine.ChangeAsync(
        DirectoryScope.Of(domain), ChangeNotice.OfDomain(domain.Name, Topics.Private),
        session => session.ChangeRowAsync(
            "UPDATE domain SET routing = $2 WHERE id = $1 AND routing <> $2", domain.Id.Value, (long)routing),
        cancel);

    public async Task SetLocationAsync(DomainRecord domain, MxLocation location)
    {
        using var bookkeeping = new Bookkeeping();
        _ = await engine.ChangeAsync(
            DirectoryScope.Of(domain), ChangeNotice.OfDomain(domain.Name, Topics.Private),
            session => session.ChangeRowAsync(SetLocation, domain.Id.Value, domain.Name, (long)location),
            CancellationToken.None).ConfigureAwait(false);
    }
}
