using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using MailCluster.Shared.Sasl;

namespace MailCluster.Frontend.Edge.Tls;

/// <summary>
/// Computes the tls-server-end-point channel binding (RFC 5929 §4.1). It hashes the certificate with the hash function
/// of its signature, except that SHA-256 replaces MD5 and SHA-1. .NET's own binding uses the peer's certificate, which
/// our clients do not have.
/// </summary>
internal static class EndPointBinding
{
    /// <summary>
    /// Returns null if the signature has no single hash function (Ed25519) or names it in parameters (PSS).
    /// </summary>
    public static ChannelBinding? Of(X509Certificate2 certificate)
    {
        var octets = certificate.RawDataMemory.Span;
        var hash = certificate.SignatureAlgorithm.Value switch
        {
            // RSA: RFC 3279 §2.2.1 (MD5, SHA-1), RFC 4055 §5; ECDSA: RFC 3279 §2.2.3 (SHA-1), RFC 5758 §3.2.
            "1.2.840.113549.1.1.4" or "1.2.840.113549.1.1.5" or "1.2.840.10045.4.1" => SHA256.HashData(octets),
            "1.2.840.113549.1.1.11" or "1.2.840.10045.4.3.2" => SHA256.HashData(octets),
            "1.2.840.113549.1.1.12" or "1.2.840.10045.4.3.3" => SHA384.HashData(octets),
            "1.2.840.113549.1.1.13" or "1.2.840.10045.4.3.4" => SHA512.HashData(octets),
            _ => null,
        };
        return hash is null ? null : new(ChannelBinding.ServerEndPoint, [.. hash]);
    }
}
