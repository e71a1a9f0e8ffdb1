using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace MailCluster.Remote.Tests.Smtp;

/// <summary>
/// A separate root CA for each test, with an intermediate CA that issues server certificates. All instances use the
/// same names and differ only in their keys.
/// </summary>
internal sealed class TestCertificates : IDisposable
{
    private readonly ECDsa _rootKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    private readonly ECDsa _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);

    public TestCertificates()
    {
        Root = RequestFor("CN=Test root", _rootKey).CreateSelfSigned(From, From.AddYears(2));
        using var issued = RequestFor("CN=Test authority", _key).Create(
            Root, From, From.AddYears(1), RandomNumberGenerator.GetBytes(12));
        Authority = issued.CopyWithPrivateKey(_key);
    }

    public X509Certificate2 Root { get; }

    /// <summary>The intermediate CA, which signs server certificates. Servers send it in their chain.</summary>
    public X509Certificate2 Authority { get; }

    private static DateTimeOffset From => TimeProvider.System.GetUtcNow().AddDays(-30);

    /// <param name="isExpired">Whether the certificate expired yesterday.</param>
    /// <param name="namesIssuerKey">
    /// If false, the certificate identifies its issuer only by name and not by key.
    /// </param>
    /// <param name="name">The subject alternative name, or null for none.</param>
    public X509Certificate2 For(
        string? name, bool isExpired = false, bool namesIssuerKey = true, string commonName = "host")
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"O=Test, CN={commonName}", key, HashAlgorithmName.SHA256);
        if (name is not null)
        {
            var names = new SubjectAlternativeNameBuilder();
            names.AddDnsName(name);
            request.CertificateExtensions.Add(names.Build());
        }

        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, true));
        if (namesIssuerKey)
        {
            request.CertificateExtensions.Add(
                X509AuthorityKeyIdentifierExtension.CreateFromCertificate(Authority, true, false));
        }

        using var issued = request.Create(
            Authority, From, From.AddDays(isExpired ? 29 : 60), RandomNumberGenerator.GetBytes(12));
        return issued.CopyWithPrivateKey(key);
    }

    public void Dispose()
    {
        Root.Dispose();
        _rootKey.Dispose();
        Authority.Dispose();
        _key.Dispose();
    }

    private static CertificateRequest RequestFor(string name, ECDsa key)
    {
        var request = new CertificateRequest(name, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        return request;
    }
}
