using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using MailCluster.Actors.Runtime;
using MailCluster.Remote.Smtp;
using MailCluster.Shared.Doors;

namespace MailCluster.Remote.Doors;

/// <summary>Verifies an old server's certificate in one handshake: by the door's pins, or by name and CA.</summary>
/// <param name="roots">The CAs that are trusted in addition to the system's.</param>
/// <param name="verified">The certificates that were recently found valid for a name, with their expiry.</param>
internal sealed class DoorTls(
    Door door, DoorServer server, X509Certificate2Collection? roots,
    BoundedCache<(string Name, string Fingerprint), DateTimeOffset> verified, TimeProvider time)
{
    private bool _isJudged;

    private string Name => door.TlsName ?? server.Host;

    /// <summary>Why the certificate was refused, or null.</summary>
    public string? Problem { get; private set; }

    public bool MayResume { get; init; }

    public async Task StartAsync(DoorConnection connection, CancellationToken cancellationToken)
    {
        var certificate = await connection.StartTlsAsync(CreateOptions(), cancellationToken);

        // The runtime may skip the callback for a resumed session, which outbound delivery may have made unverified.
        if (!_isJudged && !Accepts(certificate, sent: null))
        {
            throw new AuthenticationException(Problem);
        }
    }

    private SslClientAuthenticationOptions CreateOptions() => new()
    {
        TargetHost = Name,
        AllowTlsResume = MayResume,

        // The runtime builds a chain in every handshake. Without any CA, that checks no signature.
        CertificateChainPolicy = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        },
        RemoteCertificateValidationCallback = (_, certificate, sent, _) => Accepts(certificate, sent),
    };

    private bool Accepts(X509Certificate? certificate, X509Chain? sent)
    {
        _isJudged = true;
        Problem = certificate is X509Certificate2 shown ? FindProblem(shown, sent) : "There is no certificate.";
        return Problem is null;
    }

    private string? FindProblem(X509Certificate2 certificate, X509Chain? sent)
    {
        var fingerprint = Convert.ToHexStringLower(certificate.GetCertHash(HashAlgorithmName.SHA256));
        var problem = door.Pins.IsEmpty ? Verify(certificate, sent, fingerprint) : CheckPins(fingerprint);
        return problem is null ? null : $"{problem} Its SHA-256 fingerprint is {fingerprint}.";
    }

    private string? CheckPins(string fingerprint) =>
        door.Pins.Contains(fingerprint) ? null : "The certificate is not the pinned one.";

    private string? Verify(X509Certificate2 certificate, X509Chain? sent, string fingerprint)
    {
        if (verified.TryGet((Name, fingerprint), out var expiry) && time.GetUtcNow() < expiry)
        {
            return null;
        }

        var check = new CertificateCheck(new TlsDemand.Verified([Name]), roots, time);
        if (check.Accepts(certificate, sent))
        {
            verified.Set((Name, fingerprint), certificate.NotAfter);
            return null;
        }

        return check.Problem switch
        {
            "certificate-expired" => "The certificate has expired.",
            "certificate-host-mismatch" => $"The certificate is not for {Name}; set the door's TLS name, or pin it.",
            _ => "The certificate is not from a trusted CA; pin it if it is the right one.",
        };
    }
}
