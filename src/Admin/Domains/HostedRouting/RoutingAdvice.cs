using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sending;

namespace MailCluster.Admin.Domains.HostedRouting;

/// <summary>Words the warnings about a routing, which its page and the commands show alike.</summary>
internal static class RoutingAdvice
{
    private const string MayBeGateway =
        "If the MX is a filtering gateway, choose the routing gateway, and have the host trust its networks. "
        + "Otherwise, mail that the gateway passes on can fail SPF and DMARC here, and be filed as junk.";

    private const string MayHaveLeft =
        "Mail from this tenant's own users and aliases is still delivered to the mailboxes here. If the domain's mail "
        + "has moved to another provider, choose the routing remote.";

    private const string LockedGateway = "The routing gateway acts as auto while the tenant is locked or terminated.";

    private const string NoNetworks =
        "The host has not named the gateway's networks. Until then, mail that the gateway passes on can fail SPF and "
        + "DMARC here, and be filed as junk.";

    private const string UnusedNetworks =
        "The host trusts a gateway for this domain. If the MX is that gateway, choose the routing gateway.";

    private const string RemoteButHere =
        "The routing is remote, but the MX leads to this host, so mail is still delivered to the mailboxes here. "
        + "Change the MX, or choose the routing auto.";

    private const string RemoteStillReceives =
        "Mail that other servers send to this host is still delivered to the mailboxes here.";

    private const string RemoteSkipsRelay = "The domain's relay hosts get no mail while its MX is elsewhere.";

    /// <param name="reason">The decision for the mail of other tenants.</param>
    public static IEnumerable<string> For(DomainRecord domain, RoutingReason reason) => domain.Routing switch
    {
        DomainRouting.Gateway => ForGateway(domain),
        DomainRouting.Remote => ForRemote(domain, reason),
        _ when reason == RoutingReason.MxElsewhere =>
            [domain.Gateway is null ? MayBeGateway : UnusedNetworks, MayHaveLeft],
        _ => [],
    };

    private static IEnumerable<string> ForGateway(DomainRecord domain)
    {
        if (domain.TenantLock != HostLock.None)
        {
            yield return LockedGateway;
        }

        if (domain is { Gateway: null, TrustedServers: null })
        {
            yield return NoNetworks;
        }
    }

    private static IEnumerable<string> ForRemote(DomainRecord domain, RoutingReason reason)
    {
        yield return reason == RoutingReason.MxHere ? RemoteButHere : RemoteStillReceives;
        if (domain.Relay is not null)
        {
            yield return RemoteSkipsRelay;
        }
    }
}
