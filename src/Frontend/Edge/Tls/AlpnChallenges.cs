using System.Formats.Asn1;
using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores.Domains.Certificates;
using Microsoft.AspNetCore.Connections;

namespace MailCluster.Frontend.Edge.Tls;

/// <summary>Answers tls-alpn-01 challenges (RFC 8737) on a web listener, before the listener's own TLS.</summary>
internal sealed class AlpnChallenges(OpenChallenges challenges, TimeProvider time)
{
    private const string AcmeIdentifierOid = "1.3.6.1.5.5.7.1.31";

    /// <summary>The same as Kestrel's limit for a handshake.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>Passes on every connection that is not a validation, with its input unread.</summary>
    public async Task InvokeAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        using (var timeout = new CancellationTokenSource(Timeout, time))
        {
            try
            {
                var hello = await ClientHello.PeekAsync(connection.Transport.Input, timeout.Token);
                if (ClientHello.ChallengedName(hello) is { } name)
                {
                    await AnswerAsync(connection.Transport, name, timeout.Token);
                    return;
                }
            }
            catch (Exception e) when (
                e is IOException or AuthenticationException or OperationCanceledException or StoreUnavailableException)
            {
                return;
            }
        }

        await next(connection);
    }

    private async Task AnswerAsync(IDuplexPipe transport, string name, CancellationToken cancellationToken)
    {
        var open = await challenges.ListAsync().WaitAsync(cancellationToken);
        if (open.FirstOrDefault(one => one.Name.Equals(name, StringComparison.OrdinalIgnoreCase)) is not { } challenge)
        {
            return;
        }

        using var certificate = CertificateFor(challenge);
        await using var stream = new SslStream(new DuplexPipeStream(transport.Input, transport.Output));
        await stream.AuthenticateAsServerAsync(
            new SslServerAuthenticationOptions
            {
                ServerCertificateContext = SslStreamCertificateContext.Create(certificate, null, offline: true),
                ApplicationProtocols = [new("acme-tls/1")],
                EnabledSslProtocols = SslProtocols.Tls12 | SslProtocols.Tls13,
                AllowTlsResume = false,
            },
            cancellationToken);
        await stream.ShutdownAsync();
    }

    /// <summary>RFC 8737 §3: one name, and the hash of the key authorization in a critical extension.</summary>
    private X509Certificate2 CertificateFor(OpenChallenge challenge)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=ACME challenge", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(challenge.Name);
        request.CertificateExtensions.Add(names.Build());
        var proof = new AsnWriter(AsnEncodingRules.DER);
        proof.WriteOctetString(SHA256.HashData(Encoding.ASCII.GetBytes(challenge.KeyAuthorization)));
        request.CertificateExtensions.Add(new X509Extension(AcmeIdentifierOid, proof.Encode(), critical: true));
        return request.CreateSelfSigned(time.GetUtcNow().AddDays(-1), time.GetUtcNow().AddDays(1));
    }
}
