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

/// <summary>Makes keys that sign mail, and the records that publish them.</summary>
public static class SigningKeys
{
    public const string Rsa = "rsa-sha256";

    /// <summary>RFC 8463. Not every host can check it yet: a domain has an RSA key beside it.</summary>
    public const string Ed25519 = "ed25519-sha256";

    /// <summary>
    /// What RFC 8301 §3.2 asks for. Longer ones are slower and need records that some name servers do not take.
    /// </summary>
    private const int RsaBits = 2048;

    /// <summary>
    /// A new key, not active yet: its record has to be published first. Its selector tells algorithm and day, and two
    /// keys of the same second have the same one.
    /// </summary>
    /// <param name="algorithm"><see cref="Rsa"/> or <see cref="Ed25519"/>.</param>
    public static SigningKey Make(string domain, string algorithm, DateTimeOffset now)
    {
        var (kind, key) = algorithm switch
        {
            Rsa => ("rsa", MakeRsa()),
            Ed25519 => ("ed", MakeEd25519()),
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
    /// The TXT record of the key (RFC 6376 §3.6.1, RFC 8463 §4). For RSA it is longer than one string of it can be.
    /// </summary>
    public static string RecordText(SigningKey key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return $"v=DKIM1; k={(key.Algorithm == Ed25519 ? "ed25519" : "rsa")}; p={PublicKey(key)}";
    }

    /// <summary>In base64, as p= has it.</summary>
    internal static string PublicKey(SigningKey key)
    {
        if (key.Algorithm == Ed25519)
        {
            return Convert.ToBase64String(ReadEd25519(key).GeneratePublicKey().GetEncoded());
        }

        using var rsa = ReadRsa(key);
        return Convert.ToBase64String(rsa.ExportSubjectPublicKeyInfo());
    }

    /// <exception cref="CryptographicException">It is no such key.</exception>
    internal static RSA ReadRsa(SigningKey key)
    {
        var rsa = RSA.Create();
        rsa.ImportPkcs8PrivateKey(key.PrivateKey.Span, out _);
        return rsa;
    }

    /// <exception cref="CryptographicException">It is no such key.</exception>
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

    /// <summary>RFC 8410 §7, in the version without the public key that every program reads.</summary>
    private static byte[] MakeEd25519()
    {
        var seed = RandomNumberGenerator.GetBytes(Ed25519PrivateKeyParameters.KeySize);
        return new PrivateKeyInfo(
            new AlgorithmIdentifier(EdECObjectIdentifiers.id_Ed25519), new DerOctetString(seed)).GetDerEncoded();
    }
}
