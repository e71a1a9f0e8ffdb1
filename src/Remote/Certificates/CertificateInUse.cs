using System.Security.Cryptography.X509Certificates;

namespace MailCluster.Remote.Certificates;

/// <param name="File">As the configuration names it.</param>
internal readonly record struct CertificateInUse(string File, DateTimeOffset From, DateTimeOffset Until)
{
    public static CertificateInUse Of(string file, X509Certificate2 certificate) =>
        new(file, certificate.NotBefore.ToUniversalTime(), certificate.NotAfter.ToUniversalTime());
}
