using System.Security.Cryptography.X509Certificates;

namespace MailCluster.Remote.Certificates;

/// <param name="File">The path as it appears in the configuration.</param>
internal readonly record struct CertificateInUse(string File, DateTimeOffset From, DateTimeOffset Until)
{
    public static CertificateInUse Of(string file, X509Certificate2 certificate) =>
        new(file, certificate.NotBefore.ToUniversalTime(), certificate.NotAfter.ToUniversalTime());
}
