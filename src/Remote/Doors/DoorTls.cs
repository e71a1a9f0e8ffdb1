using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using MailCluster.Remote.Smtp;
using MailCluster.Shared.Doors;

namespace MailCluster.Remote.Doors;

/// <summary>Verifies an old server's certificate in one handshake: by the door's pins, or by name and CA.</summary>
/// <param name="roots">The CAs that are trusted in addition to the system's.</param>
internal sealed class DoorTls(Door door, DoorServer server, X509Certificate2Collection? roots, TimeProvider time)
{
    private string Name => door.TlsName ?? server.Host;

    /// <summary>Why the certificate was refused, or null.</summary>
    public string? Problem { get; private set; }

    public SslClientAuthenticationOptions CreateOptions()
    {
        var check = new CertificateCheck(new TlsDemand.Verified([Name]), roots, time);
        var options = check.OptionsFor(Name);
        var verify = options.RemoteCertificateValidationCallback!;

        // Outbound delivery may have made a session with the same name without any verification.
        options.AllowTlsResume = false;
        if (!door.Pins.IsEmpty)
        {
            // The chain does not matter, so the system's CAs are not searched.
            options.CertificateChainPolicy!.TrustMode = X509ChainTrustMode.CustomRootTrust;
        }

        options.RemoteCertificateValidationCallback = (sender, certificate, chain, errors) =>
        {
            var fingerprint = Convert.ToHexStringLower(certificate?.GetCertHash(HashAlgorithmName.SHA256) ?? []);
            var isAccepted = door.Pins.IsEmpty
                ? verify(sender, certificate, chain, errors)
                : door.Pins.Contains(fingerprint);
            Problem = isAccepted ? null : $"{Describe(check.Problem)} Its SHA-256 fingerprint is {fingerprint}.";
            return isAccepted;
        };
        return options;
    }

    private string Describe(string? problem) => problem switch
    {
        _ when !door.Pins.IsEmpty => "The certificate is not the pinned one.",
        "certificate-expired" => "The certificate has expired.",
        "certificate-host-mismatch" => $"The certificate is not for {Name}; set the door's TLS name, or pin it.",
        _ => "The certificate is not from a trusted CA; pin it if it is the right one.",
    };
}
