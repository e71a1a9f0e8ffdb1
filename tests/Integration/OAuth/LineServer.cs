using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace MailCluster.Integration.OAuth;

/// <summary>Runs a scripted dialogue for each connection to a port on loopback.</summary>
internal sealed class LineServer : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly X509Certificate2? _certificate;

    public LineServer(bool usesTls, Action<StreamReader, StreamWriter> serve)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        _certificate = !usesTls ? null : new CertificateRequest("CN=old.example.test", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddYears(100));
        _listener.Start();
        _ = AcceptAsync(serve);
    }

    public IPEndPoint Endpoint => (IPEndPoint)_listener.LocalEndpoint;

    public void Dispose()
    {
        _listener.Dispose();
        _certificate?.Dispose();
    }

    private async Task AcceptAsync(Action<StreamReader, StreamWriter> serve)
    {
        try
        {
            while (await _listener.AcceptTcpClientAsync() is var client)
            {
                new Thread(() => Serve(client, serve)) { IsBackground = true }.Start();
            }
        }
        catch (Exception fault) when (fault is SocketException or ObjectDisposedException or InvalidOperationException)
        {
            // The test has ended.
        }
    }

    private void Serve(TcpClient client, Action<StreamReader, StreamWriter> serve)
    {
        try
        {
            client.NoDelay = true;
            using Stream stream = _certificate is null ? client.GetStream() : new SslStream(client.GetStream());
            (stream as SslStream)?.AuthenticateAsServer(_certificate!);
            serve(new StreamReader(stream), new StreamWriter(stream) { AutoFlush = true, NewLine = "\r\n" });
        }
        catch (Exception fault) when (fault is IOException or AuthenticationException)
        {
            // The client has disconnected.
        }
        finally
        {
            client.Dispose();
        }
    }
}
