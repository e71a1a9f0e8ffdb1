using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using MailCluster.Frontend.Options;
using MailCluster.Remote.Acme;
using MailCluster.Storage.Stores.Domains.Certificates;

namespace MailCluster.Frontend.Certificates;

/// <summary>Creates keys and signing requests, and checks what the CA returns. Keys are in PKCS #8 form.</summary>
internal static class CertificateKeys
{
    private const string RsaOid = "1.2.840.113549.1.1.1";

    /// <summary>RFC 5280 appendix A.1, ub-common-name.</summary>
    private const int CommonNameLengthMax = 64;

    public static byte[] Generate(AcmeKeyType type)
    {
        using AsymmetricAlgorithm key =
            type == AcmeKeyType.Rsa ? RSA.Create(2048) : ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return key.ExportPkcs8PrivateKey();
    }

    public static byte[] SigningRequest(byte[] pkcs8, string[] names)
    {
        var subject = new X500DistinguishedNameBuilder();
        if (names.FirstOrDefault(static name => name.Length <= CommonNameLengthMax) is { } commonName)
        {
            subject.AddCommonName(commonName);
        }

        using var key = Import(pkcs8);
        var request = key is RSA rsa
            ? new CertificateRequest(subject.Build(), rsa, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            : new CertificateRequest(subject.Build(), (ECDsa)key, HashAlgorithmName.SHA256);
        var alternatives = new SubjectAlternativeNameBuilder();
        Array.ForEach(names, alternatives.AddDnsName);
        request.CertificateExtensions.Add(alternatives.Build());
        return request.CreateSigningRequest();
    }

    /// <summary>Returns a copy of the certificate that has the key.</summary>
    /// <exception cref="ArgumentException">The certificate is for another key.</exception>
    public static X509Certificate2 Join(X509Certificate2 leaf, byte[] pkcs8)
    {
        using var key = Import(pkcs8);
        return key is RSA rsa ? leaf.CopyWithPrivateKey(rsa) : leaf.CopyWithPrivateKey((ECDsa)key);
    }

    /// <summary>Checks a download, so that a faulty one never replaces a working certificate.</summary>
    /// <returns>The chain is written anew, which drops anything but certificates (RFC 8555 §11.4).</returns>
    /// <exception cref="AcmeException">The certificate cannot be used.</exception>
    public static (IssuedCertificate Facts, string Chain) Verify(
        string pem, byte[] pkcs8, OpenOrder order, DateTimeOffset now)
    {
        var chain = new X509Certificate2Collection();
        try
        {
            chain.ImportFromPem(pem);
            var leaf = chain.Count > 0 ? chain[0] : throw Unusable("it is not in PEM form");
            Join(leaf, pkcs8).Dispose();
            var facts = new IssuedCertificate(
                order.Names, order.Directory, leaf.NotBefore.ToUniversalTime(), leaf.NotAfter.ToUniversalTime());
            return order.Names.FirstOrDefault(name => !leaf.MatchesHostname(name, allowCommonName: false))
                is { } missing
                ? throw Unusable($"it lacks the name {missing}")
                : facts.NotAfter <= now ? throw Unusable("it has expired; check this machine's clock")
                : (facts, chain.ExportCertificatePems());
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw Unusable("it is damaged or is for another key");
        }
        finally
        {
            foreach (var certificate in chain)
            {
                certificate.Dispose();
            }
        }
    }

    private static AcmeException Unusable(string reason) =>
        new(AcmeFailure.Refused, $"The certificate from the CA cannot be used: {reason}.");

    private static AsymmetricAlgorithm Import(byte[] pkcs8)
    {
        // RFC 5208 §5: SEQUENCE { version, SEQUENCE { algorithm, … }, … }
        var info = new AsnReader(pkcs8, AsnEncodingRules.BER).ReadSequence();
        _ = info.ReadInteger();
        AsymmetricAlgorithm key = info.ReadSequence().ReadObjectIdentifier() == RsaOid ? RSA.Create() : ECDsa.Create();
        key.ImportPkcs8PrivateKey(pkcs8, out _);
        return key;
    }
}
