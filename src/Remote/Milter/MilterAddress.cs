using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace MailCluster.Remote.Milter;

/// <summary>
/// The address of a milter: <c>inet:port@host</c> or <c>unix:/path</c> in Sendmail's syntax, <c>inet:host:port</c> in
/// Postfix's, or plain <c>host:port</c>.
/// </summary>
public sealed class MilterAddress
{
    /// <summary>The longest path of a Unix socket: 108 bytes including the final NUL, see unix(7).</summary>
    private const int PathOctetsMax = 107;

    private readonly string _text;

    private MilterAddress(string text, EndPoint endpoint) => (_text, Endpoint) = (text, endpoint);

    internal EndPoint Endpoint { get; }

    public static bool TryParse(string text, [NotNullWhen(true)] out MilterAddress? address)
    {
        ArgumentNullException.ThrowIfNull(text);
        var colon = text.IndexOf(':', StringComparison.Ordinal);
        var rest = text[(colon + 1)..];
        EndPoint? endpoint = text[..Math.Max(colon, 0)] switch
        {
            "unix" or "local" => PathOf(rest),
            "inet" or "inet6" => rest.Split('@') is [var port, var host] ? HostOf(host, port) : HostOf(rest),
            _ => HostOf(text),
        };
        address = endpoint is null ? null : new(text, endpoint);
        return address is not null;
    }

    public override string ToString() => _text;

    internal async ValueTask<Socket> ConnectAsync(CancellationToken cancellationToken)
    {
        var socket = Endpoint switch
        {
            UnixDomainSocketEndPoint => new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified),
            IPEndPoint => new Socket(Endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true },
            _ => new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true },
        };
        try
        {
            await socket.ConnectAsync(Endpoint, cancellationToken).ConfigureAwait(false);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private static UnixDomainSocketEndPoint? PathOf(string path) =>
        path.StartsWith('/') && Encoding.UTF8.GetByteCount(path) <= PathOctetsMax ? new(path) : null;

    private static EndPoint? HostOf(string text)
    {
        var colon = text.LastIndexOf(':');
        return colon < 0 ? null : HostOf(text[..colon], text[(colon + 1)..]);
    }

    private static EndPoint? HostOf(string host, string port)
    {
        if (!ushort.TryParse(port, NumberStyles.None, CultureInfo.InvariantCulture, out var number) || number == 0)
        {
            return null;
        }

        var name = host is ['[', .. var literal, ']'] ? literal : host;
        if (IPAddress.TryParse(name, out var address))
        {
            return new IPEndPoint(address, number);
        }

        return Uri.CheckHostName(name) == UriHostNameType.Dns ? new DnsEndPoint(name, number) : null;
    }
}
