using System.Globalization;
using System.Net;
using MailCluster.Remote.Dns;
using MailCluster.Shared.Text;

namespace MailCluster.Remote.Ldap;

/// <param name="Host">A name with A-labels, or an IP address without brackets.</param>
/// <param name="IsImplicitTls">False means StartTLS. There is no way to connect without TLS.</param>
internal sealed record LdapServer(string Host, int Port, bool IsImplicitTls)
{
    private const int PlainPort = 389;
    private const int TlsPort = 636;
    private const int GlobalCatalogTlsPort = 3269;

    /// <summary>Parses "ldaps://host", "ldap://host" or "host", each with an optional port.</summary>
    /// <returns>Null if the text is none of these.</returns>
    public static LdapServer? Parse(string text)
    {
        var parts = text.Trim().TrimEnd('/').Split("://", 2);
        var (scheme, rest) = (parts.Length == 2 ? parts[0].ToUpperInvariant() : null, parts[^1]);
        var hasPort = rest.LastIndexOf(':') > rest.LastIndexOf(']');
        rest = hasPort ? rest : Invariant(rest, scheme == "LDAP" ? PlainPort : TlsPort);
        if (scheme is not (null or "LDAP" or "LDAPS") || !HostAndPort.TryParse(rest, out var host, out var port))
        {
            return null;
        }

        host = IPAddress.TryParse(host, out var address) ? address.ToString() : DomainName.ToAscii(host);
        return new(host, port, scheme is null ? IsTlsPort(port) : scheme == "LDAPS");
    }

    /// <summary>Orders SRV records by priority, and those of equal priority randomly by weight (RFC 2782).</summary>
    public static IEnumerable<LdapServer> InOrder(IEnumerable<ServiceHost> records, Random random)
    {
        foreach (var level in records.GroupBy(static record => record.Priority).OrderBy(static level => level.Key))
        {
            var left = level.OrderBy(static record => record.Weight > 0).ToList();
            while (left.Count > 0)
            {
                var pick = random.Next(left.Sum(static record => record.Weight) + 1);
                var index = left.FindIndex(record => (pick -= record.Weight) <= 0);
                yield return new(left[index].Host, left[index].Port, IsTlsPort(left[index].Port));
                left.RemoveAt(index);
            }
        }
    }

    public override string ToString() =>
        (IsImplicitTls ? "ldaps://" : "ldap://") + Invariant(Host.Contains(':') ? $"[{Host}]" : Host, Port);

    private static bool IsTlsPort(int port) => port is TlsPort or GlobalCatalogTlsPort;

    private static string Invariant(string host, int port) =>
        string.Create(CultureInfo.InvariantCulture, $"{host}:{port}");
}
