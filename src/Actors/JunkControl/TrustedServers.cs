using System.Net;
using System.Net.Sockets;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Smtp;

namespace MailCluster.Actors.JunkControl;

/// <summary>
/// The servers that pass on a domain's mail: its old ones during split delivery, and its gateway. Their addresses say
/// nothing about the sender, so the checks of the client's address are left out. Trust proves no sender and gives no
/// right to relay.
/// </summary>
internal static class TrustedServers
{
    public const int NetworksMax = 16;

    /// <summary>Reads an address, or a network of at most /24 in IPv4 and /48 in IPv6.</summary>
    public static IPNetwork? Parse(string text) => Parse(text, ipv4PrefixMin: 24, ipv6PrefixMin: 48);

    public static IPNetwork? Parse(string text, int ipv4PrefixMin, int ipv6PrefixMin)
    {
        var parts = text.Split('/');
        if (!IPAddress.TryParse(parts[0], out var address) || address.IsIPv4MappedToIPv6)
        {
            return null;
        }

        // The parser also reads "10.1" and "010.0.0.1", which mean something else than they seem to.
        var isV4 = address.AddressFamily == AddressFamily.InterNetwork;
        var prefixMin = isV4 ? ipv4PrefixMin : ipv6PrefixMin;
        return (isV4 ? address.ToString() == parts[0] : !text.AsSpan().ContainsAny('[', '%'))
            && IPNetwork.TryParse(parts.Length > 1 ? text : $"{text}/{(isV4 ? "32" : "128")}", out var network)
            && network.BaseAddress.Equals(address) && network.PrefixLength >= prefixMin ? network : null;
    }

    /// <summary>Returns whether the client is an old server or the gateway of the recipient's domain.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public static async ValueTask<bool> TrustsAsync(
        this AccountDirectory directory, IPAddress client, SmtpPath recipient, AliasResult? expansion)
    {
        // The trust ends at the tenant's border, so it does not cover an alias that leads into another tenant.
        return expansion is not { LeavesTenant: true }
            && await directory.FindDomainOfAsync(recipient) is { } domain
            && domain.Trusts(client);
    }

    public static bool Trusts(this DomainRecord domain, IPAddress client) =>
        Contains(domain.TrustedServers, Plain(client)) || domain.Gateway?.Contains(Plain(client)) == true;

    /// <summary>Returns whether the client is an old server of the recipient's domain, which nobody shares.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public static async ValueTask<bool> IsOldServerAsync(
        this AccountDirectory directory, IPAddress client, SmtpPath recipient) =>
        await directory.FindDomainOfAsync(recipient) is { } domain && domain.Trusts(client)
        && !IsGateway(domain, client);

    /// <summary>Returns whether the host has declared the client as the gateway of the recipient's domain.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public static async ValueTask<bool> IsGatewayAsync(
        this AccountDirectory directory, IPAddress client, SmtpPath recipient) =>
        await directory.FindDomainOfAsync(recipient) is { } domain && IsGateway(domain, client);

    /// <param name="stored">The networks, separated by spaces, or null.</param>
    private static bool Contains(string? stored, IPAddress client) =>
        stored is not null && stored.Split(' ').Any(text => Parse(text)?.Contains(client) == true);

    /// <summary>
    /// Named networks count with any routing, so that neither a tenant nor a lock can end their restrictions. Until the
    /// host names some, the trusted servers of a domain with the routing gateway take their place.
    /// </summary>
    private static bool IsGateway(DomainRecord domain, IPAddress client) =>
        domain.Gateway?.Contains(Plain(client))
        ?? (domain.Routing == DomainRouting.Gateway && Contains(domain.TrustedServers, Plain(client)));

    private static ValueTask<DomainRecord?> FindDomainOfAsync(this AccountDirectory directory, SmtpPath recipient) =>
        recipient.Domain is { } name ? directory.FindHostedAsync(name, CancellationToken.None) : default;

    private static IPAddress Plain(IPAddress client) => client.IsIPv4MappedToIPv6 ? client.MapToIPv4() : client;
}
