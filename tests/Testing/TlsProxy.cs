using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace MailCluster.Testing;

/// <summary>Puts TLS in front of a port on loopback, with a certificate from a CA of its own.</summary>
public sealed class TlsProxy : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly X509Certificate2 _certificate;
    private readonly int _target;

    public TlsProxy(int target)
    {
        var now = TimeProvider.System.GetUtcNow();
        using var rootKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var rootRequest = new CertificateRequest("CN=Proxy test CA", rootKey, HashAlgorithmName.SHA256);
        rootRequest.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        using var root = rootRequest.CreateSelfSigned(now.AddDays(-1), now.AddDays(2));
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=proxy", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        using var issued = request.Create(root, root.NotBefore, root.NotAfter, [1]);
        (_target, _certificate, RootPem) = (target, issued.CopyWithPrivateKey(key), root.ExportCertificatePem());
        _listener.Start();
        _ = AcceptAsync();
    }

    public string RootPem { get; }

    public string Url => $"https://{_listener.LocalEndpoint}";

    public void Dispose()
    {
        _listener.Dispose();
        _certificate.Dispose();
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                _ = RelayAsync(await _listener.AcceptTcpClientAsync().ConfigureAwait(false));
            }
        }
        catch (Exception failure) when (failure is SocketException or InvalidOperationException)
        {
            // The proxy has been disposed.
        }
    }

    private async Task RelayAsync(TcpClient client)
    {
        client.NoDelay = true;
        using var tls = new SslStream(client.GetStream());
        using var server = new TcpClient { NoDelay = true };
        try
        {
            await tls.AuthenticateAsServerAsync(_certificate).ConfigureAwait(false);
            await server.ConnectAsync(IPAddress.Loopback, _target).ConfigureAwait(false);
            var plain = server.GetStream();
            _ = await Task.WhenAny(tls.CopyToAsync(plain), plain.CopyToAsync(tls)).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is SocketException or IOException or AuthenticationException)
        {
            // The client sees the closed connection.
        }
    }
}
