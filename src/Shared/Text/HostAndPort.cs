using System.Globalization;
using System.Net;

namespace MailCluster.Shared.Text;

internal static class HostAndPort
{
    /// <summary>
    /// Parses "host:port". The port must be from 1 to 65535, and an IPv6 address must be in brackets.
    /// </summary>
    public static bool TryParse(string text, out string host, out int port)
    {
        var colon = text.LastIndexOf(':');
        host = colon > 0 ? text[..colon] : "";
        port = 0;
        return host.Length > 0
            && (host[0] == '[' ? host[^1] == ']' && IPAddress.TryParse(host[1..^1], out _)
                : Uri.CheckHostName(host) is UriHostNameType.Dns or UriHostNameType.IPv4)
            && int.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out port)
            && port is > 0 and <= ushort.MaxValue;
    }
}
