using System.Diagnostics.CodeAnalysis;
using System.Globalization;

namespace MailCluster.Shared.Doors;

/// <summary>One server of the old system, to which a door passes logins.</summary>
/// <param name="Protocol">"imap", "pop3" or "sieve".</param>
/// <param name="Host">An ASCII name, or an IP address without brackets.</param>
/// <param name="IsTlsFromStart">False if TLS begins with STARTTLS. It is required either way.</param>
internal sealed record DoorServer(string Protocol, string Host, int Port, bool IsTlsFromStart)
{
    public const string Imap = "imap";
    public const string Pop3 = "pop3";
    public const string Sieve = "sieve";

    private const int LengthMax = 300;

    /// <summary>
    /// Reads a URL such as imaps://old.example.net:993. Without a scheme, TLS begins at once, except on the port that
    /// is registered for STARTTLS, and for ManageSieve, which has no other way (RFC 5804 §1.8).
    /// </summary>
    public static bool TryParse(string protocol, string text, [NotNullWhen(true)] out DoorServer? server)
    {
        server = null;
        text = text.Trim();
        var hasScheme = text.Contains("://", StringComparison.Ordinal);
        if (text.Length > LengthMax
            || !Uri.TryCreate(hasScheme ? text : $"{protocol}://{text}", UriKind.Absolute, out var url)
            || url is not { UserInfo: "", PathAndQuery: "/", Fragment: "", Host.Length: > 0, Port: not 0 }
            || Uri.CheckHostName(url.Host) is UriHostNameType.Unknown or UriHostNameType.Basic)
        {
            return false;
        }

        var isSecureScheme = url.Scheme == $"{protocol}s" && protocol != Sieve;
        if (url.Scheme != protocol && !isSecureScheme)
        {
            return false;
        }

        var isTlsPort = protocol != Sieve && url.Port != PortOf(protocol, isTlsFromStart: false);
        var isTlsFromStart = hasScheme ? isSecureScheme : isTlsPort;
        var port = url.Port > 0 ? url.Port : PortOf(protocol, isTlsFromStart);
        server = new(protocol, url.IdnHost.TrimEnd('.'), port, isTlsFromStart);
        return true;
    }

    public override string ToString()
    {
        var host = Host.Contains(':', StringComparison.Ordinal) ? $"[{Host}]" : Host;
        return string.Create(CultureInfo.InvariantCulture, $"{Protocol}{(IsTlsFromStart ? "s" : "")}://{host}:{Port}");
    }

    private static int PortOf(string protocol, bool isTlsFromStart) => protocol switch
    {
        Imap => isTlsFromStart ? 993 : 143,
        Pop3 => isTlsFromStart ? 995 : 110,
        _ => 4190,
    };
}
