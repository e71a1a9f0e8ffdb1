using System.Collections.Immutable;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Domains.ClientDiscovery;
using MailCluster.Admin.Outbound.Dkim;
using MailCluster.Remote.Signing;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Admin.Domains.DnsRecords;

/// <summary>Lists and checks the records that follow from a domain's settings. It changes nothing.</summary>
internal sealed class ExpectedRecords(
    ISigningKeyStore store, DomainRecords records, MailHosts hosts, DomainSettingStore settings,
    DnsPublishingStore publishing, PublicEndpoints endpoints, SendingPolicy sending)
{
    /// <param name="keys">The domain's part <see cref="PublishedPart.Keys"/>.</param>
    public static KeyDelegation? DelegationOf(Publishing? keys, DomainSettings chosen)
    {
        if (keys?.Target is not { } target)
        {
            return null;
        }

        return new(target, keys.IsOn == true ? [.. DkimKeyring.Algorithms.Where(chosen.Allows)] : []);
    }

    public async Task<ImmutableArray<PublishedRecord>> CheckAsync(
        DomainRecord domain, CancellationToken cancellationToken)
    {
        var name = DomainName.ToAscii(domain.Name);
        var chosen = await settings.FindAsync(domain.Name, cancellationToken);
        var delegated = await publishing.FindAsync(name, PublishedPart.Keys, cancellationToken);
        var expected = hosts.WithPoolsOf(domain.Name, domain.Tenant, await sending.OfDomainAsync(domain)) with
        {
            StsId = endpoints.StsPolicyOf(chosen.MtaStsMode).Id,
            Delegation = DelegationOf(delegated, chosen),
        };
        var keys = await store.ListAsync(name, cancellationToken);
        var found = await records.CheckAsync(name, expected, chosen.ToPublish(keys), cancellationToken);
        return found.For(domain.Routing, hosts);
    }
}
