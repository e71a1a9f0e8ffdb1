using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace MailCluster.Frontend.Tests.Setup;

/// <summary>A self-signed certificate and its key in PEM files.</summary>
internal sealed record TestCertificate(string CertificateFile, string KeyFile)
{
    /// <param name="daysLeft">The remaining days of a certificate that was issued for 90 days.</param>
    public static TestCertificate Write(string directory, string name, int daysLeft = 60)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(name);
        request.CertificateExtensions.Add(names.Build());
        var until = TimeProvider.System.GetUtcNow().AddDays(daysLeft);
        using var certificate = request.CreateSelfSigned(until.AddDays(-90), until);
        var files = new TestCertificate(Path.Combine(directory, $"{name}.crt"), Path.Combine(directory, $"{name}.key"));
        File.WriteAllText(files.CertificateFile, certificate.ExportCertificatePem());
        File.WriteAllText(files.KeyFile, key.ExportPkcs8PrivateKeyPem());
        return files;
    }
}
