using MailCluster.Actors.Outbound;

namespace MailCluster.Remote.Routing;

/// <summary>The reasons why mail cannot be routed. Senders read them in bounces, so each names the cause.</summary>
internal static class RouteReplies
{
    public static RouteAnswer NoSuchDomain(string domain) => Never("5.1.2", $"The domain {domain} does not exist");

    public static RouteAnswer NoHost(string domain) =>
        Never("5.1.2", $"The domain {domain} has no MX, A or AAAA record");

    /// <summary>The domain publishes a null MX (RFC 7505 §4.2).</summary>
    public static RouteAnswer NullExchanger(string domain) =>
        Never("5.1.10", $"The domain {domain} does not accept mail (null MX)");

    public static RouteAnswer NoAddresses(string domain) =>
        Never("5.4.4", $"The MX hosts of {domain} have no IP addresses");

    public static RouteAnswer Loop(string domain) =>
        Never("5.4.6", $"Mail for {domain} loops back to this server, which does not host that domain");

    /// <param name="leftOut">Such as "127.0.0.1 (loopback)".</param>
    public static RouteAnswer Special(string domain, string leftOut) => Never(
        "5.4.6", $"The MX hosts of {domain} have only private or reserved addresses, such as {leftOut}");

    public static RouteAnswer NoAnswer(string domain) => NotNow("4.4.3", $"DNS lookup failed for {domain}");

    public static RouteAnswer NoRelay(string host) => NotNow("4.4.3", $"Could not resolve the relay host {host}");

    /// <summary>A host whose TLSA lookup fails must not be used (RFC 7672 §2.2).</summary>
    public static RouteAnswer NoTlsa(string domain) =>
        NotNow("4.7.5", $"TLSA (DANE) lookup failed for the MX hosts of {domain}");

    public static RouteAnswer NotInPolicy(string domain) =>
        NotNow("4.7.5", $"The MTA-STS policy of {domain} does not list any of its MX hosts");

    private static RouteAnswer.Never Never(string status, string text) => new(new RemoteReply(0, status, text));

    private static RouteAnswer.NotNow NotNow(string status, string text) => new(new RemoteReply(0, status, text));
}
