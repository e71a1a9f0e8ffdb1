using System.Globalization;
using System.Security.Cryptography;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Text;
using Org.BouncyCastle.Asn1;
using Org.BouncyCastle.Asn1.EdEC;
using Org.BouncyCastle.Asn1.Pkcs;
using Org.BouncyCastle.Asn1.X509;
using Org.BouncyCastle.Crypto.Parameters;
using Org.BouncyCastle.Security;

namespace MailCluster.Remote.Signing;

/// <summary>Generates DKIM keys and the DNS records that publish them.</summary>
public static class SigningKeys
{
    public const string Rsa = "rsa-sha256";

    /// <summary>Not every receiver can verify Ed25519 (RFC 8463), so a domain also has an RSA key.</summary>
    public const string Ed25519 = "ed25519-sha256";

    /// <summary>
    /// The size that RFC 8301 §3.2 recommends. Longer keys are slower and need records that some name servers reject.
    /// </summary>
    private const int RsaBits = 2048;

    /// <summary>Returns a new RSA key in PKCS #8. Only tests replace it, to save the time of generating keys.</summary>
    internal static Func<byte[]> RsaSource { get; set; } = MakeRsa;

    /// <summary>
    /// Generates a key. It is inactive, because its record must be published first. The selector consists of the
    /// algorithm and the time, so two keys of one algorithm created in the same second get the same selector.
    /// </summary>
    /// <param name="algorithm"><see cref="Rsa"/> or <see cref="Ed25519"/>.</param>
    public static SigningKey Make(string domain, string algorithm, DateTimeOffset now)
    {
        var (kind, key) = algorithm switch
        {
            Rsa => ("rsa", RsaSource()),
            Ed25519 => ("ed", EncodeEd25519(RandomNumberGenerator.GetBytes(Ed25519PrivateKeyParameters.KeySize))),
            _ => throw new ArgumentException($"Unknown DKIM algorithm: {algorithm}.", nameof(algorithm)),
        };
        var selector = string.Create(CultureInfo.InvariantCulture, $"{kind}{now.UtcDateTime:yyyyMMdd-HHmmss}");
        return new SigningKey(DomainName.ToAscii(domain), selector, algorithm, key, now, IsActive: false);
    }

    /// <summary>The name under which the key is published (RFC 6376 §3.6.2.1).</summary>
    public static string RecordName(SigningKey key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return $"{key.Selector}._domainkey.{key.Domain}";
    }

    /// <summary>
    /// Returns the key's TXT record (RFC 6376 §3.6.1, RFC 8463 §4). An RSA record exceeds the 255 bytes of one TXT
    /// string.
    /// </summary>
    public static string RecordText(SigningKey key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return $"v=DKIM1; k={(key.Algorithm == Ed25519 ? "ed25519" : "rsa")}; p={PublicKey(key)}";
    }

    /// <summary>Returns the public key in base64, for the p= tag.</summary>
    internal static string PublicKey(SigningKey key)
    {
        if (key.Algorithm == Ed25519)
        {
            return Convert.ToBase64String(ReadEd25519(key).GeneratePublicKey().GetEncoded());
        }

        using var rsa = ReadRsa(key);
        return Convert.ToBase64String(rsa.ExportSubjectPublicKeyInfo());
    }

    /// <summary>An RSA key may also be published as a bare RSAPublicKey, as RFC 6376 §3.6.1 describes it.</summary>
    /// <param name="published">The value of a p= tag, without white space.</param>
    internal static bool IsPublicKeyOf(SigningKey key, string published)
    {
        if (key.Algorithm == Ed25519)
        {
            return published == PublicKey(key);
        }

        using var rsa = ReadRsa(key);
        return published == Convert.ToBase64String(rsa.ExportSubjectPublicKeyInfo())
            || published == Convert.ToBase64String(rsa.ExportRSAPublicKey());
    }

    /// <exception cref="CryptographicException">The key is not a valid RSA key.</exception>
    internal static RSA ReadRsa(SigningKey key)
    {
        var rsa = RSA.Create();
        rsa.ImportPkcs8PrivateKey(key.PrivateKey.Span, out _);
        return rsa;
    }

    /// <exception cref="CryptographicException">The key is not a valid Ed25519 key.</exception>
    internal static Ed25519PrivateKeyParameters ReadEd25519(SigningKey key)
    {
        try
        {
            return PrivateKeyFactory.CreateKey(key.PrivateKey.ToArray()) as Ed25519PrivateKeyParameters
                ?? throw new CryptographicException("The key is not an Ed25519 key.");
        }
        catch (Exception fault) when (fault is IOException or ArgumentException or SecurityUtilityException)
        {
            throw new CryptographicException("The key is not a PKCS #8 private key.", fault);
        }
    }

    private static byte[] MakeRsa()
    {
        using var rsa = RSA.Create(RsaBits);
        return rsa.ExportPkcs8PrivateKey();
    }

    /// <summary>Uses the format without the public key (RFC 8410 §7), which all software can read.</summary>
    internal static byte[] EncodeEd25519(byte[] seed) => new PrivateKeyInfo(
        new AlgorithmIdentifier(EdECObjectIdentifiers.id_Ed25519), new DerOctetString(seed)).GetDerEncoded();
}
