using System.Buffers.Text;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using MailCluster.Frontend.Options;
using MailCluster.Remote.Acme;
using MailCluster.Remote.Certificates;

namespace MailCluster.Frontend.Certificates;

/// <summary>
/// Reads the files that the Acme section names. An unusable one is a <see cref="CertificateException"/>.
/// </summary>
internal static class AcmeFiles
{
    public static X509Certificate2Collection ReadAuthorities(AcmeOptions options) => options.CaFile is not { } file
        ? []
        : Read("Acme.CaFile", file, "PEM certificates", static path =>
        {
            var authorities = new X509Certificate2Collection();
            authorities.ImportFromPem(File.ReadAllText(path));

            // A file without PEM blocks may be one certificate in DER form.
            return authorities.Count > 0 ? authorities : [X509CertificateLoader.LoadCertificateFromFile(path)];
        });

    /// <summary>Accepts base64url, as RFC 8555 §7.3.4 recommends, and base64.</summary>
    public static ExternalAccount? ReadExternalAccount(AcmeOptions options) =>
        options is not { ExternalAccountKeyId: { } id, ExternalAccountKeyFile: { } file }
            ? null
            : Read("Acme.ExternalAccountKeyFile", file, "only the HMAC key in base64url", path =>
                Base64Url.DecodeFromChars(File.ReadAllText(path).Trim().Replace('+', '-').Replace('/', '_'))
                    is { Length: > 0 } key ? new ExternalAccount(id, key) : throw new FormatException());

    private static T Read<T>(string setting, string file, string content, Func<string, T> read)
    {
        try
        {
            return read(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CertificateException($"{setting} cannot be read: {e.Message}", e);
        }
        catch (Exception e) when (e is CryptographicException or FormatException)
        {
            throw new CertificateException($"{setting} cannot be used: {file} must contain {content}.", e);
        }
    }
}
