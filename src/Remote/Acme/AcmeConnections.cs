using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Routing;
using MailCluster.Remote.Smtp;

namespace MailCluster.Remote.Acme;

/// <summary>Connects to the CA. Its name is looked up at the configured resolvers.</summary>
/// <param name="authorities">The CAs that are trusted for the connection, in addition to the system's.</param>
internal sealed class AcmeConnections(
    IDnsLookup dns, RouteOptions routes, X509Certificate2Collection authorities, TimeProvider time)
{
    /// <summary>A silent address must leave time for the others.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);

    public SocketsHttpHandler CreateHandler() => new()
    {
        AllowAutoRedirect = false,
        UseCookies = false,
        UseProxy = false,
        ConnectCallback = ConnectAsync,
        SslOptions = new()
        {
            CertificateChainPolicy = new X509ChainPolicy
            {
                RevocationMode = X509RevocationMode.NoCheck,
                DisableCertificateDownloads = true,
            },
            RemoteCertificateValidationCallback = IsTrusted,
        },
    };

    private async ValueTask<Stream> ConnectAsync(
        SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var (name, port) = (context.DnsEndPoint.Host.Trim('[', ']'), context.DnsEndPoint.Port);

        // RFC 6761 §6.3: "localhost" is never sent to a resolver.
        IReadOnlyList<IPAddress> addresses = name == "localhost"
            ? [IPAddress.Loopback, IPAddress.IPv6Loopback]
            : (await HostAddresses.FindAsync(dns, routes, name, isNamedByOperator: true, cancellationToken)).InOrder;
        string? failure = null;
        foreach (var address in addresses)
        {
            using var timeout = new CancellationTokenSource(ConnectTimeout, time);
            using var end = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
            Socket? socket = null;
            try
            {
                socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
                await socket.ConnectAsync(new IPEndPoint(address, port), end.Token);
                var stream = new NetworkStream(socket, ownsSocket: true);
                socket = null;
                return stream;
            }
            catch (Exception e) when (e is SocketException || timeout.IsCancellationRequested)
            {
                failure ??= $"{(e is SocketException ? e.Message : "Connection timed out")} at {address}";
            }
            finally
            {
                socket?.Dispose();
            }
        }

        throw new IOException(failure ?? $"DNS gives no address for {name}; check Outbound.Resolvers");
    }

    private bool IsTrusted(object sender, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors) =>
        errors == SslPolicyErrors.None
        || (errors == SslPolicyErrors.RemoteCertificateChainErrors && certificate is X509Certificate2 shown
            && new CertificateCheck(TlsDemand.Encrypted.Instance, authorities, time).LeadsToRoots(shown, chain));
}
