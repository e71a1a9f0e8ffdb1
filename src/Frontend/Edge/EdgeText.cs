using System.Net;

namespace MailCluster.Frontend.Edge;

internal static class EdgeText
{
    /// <summary>Formats an address, showing an IPv4-mapped address as plain IPv4.</summary>
    public static string Of(IPAddress address) => (address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address)
        .ToString();
}
