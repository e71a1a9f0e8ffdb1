using System.Security.Cryptography;
using System.Text;
using MailCluster.Shared.Sasl;
using MailCluster.Storage;

namespace MailCluster.Frontend.Sasl;

/// <summary>
/// Maintains a copy of the NTLM user file that lists each user a second time, under the mail address. gss-ntlmssp needs
/// an exact match for the name that a client sends, and clients such as curl send the mail address.
/// </summary>
/// <param name="file">DOMAIN:user:password per line; lines that begin with # are comments.</param>
internal sealed class NtlmUserFile(string file, string copy, RealmMap realms) : IDisposable
{
    private readonly Lock _gate = new();
    private byte[] _copied = [];

    /// <summary>Updates the copy if the file has changed. Called before each login.</summary>
    /// <returns>False if the file cannot be read or the copy cannot be written.</returns>
    public bool TryRefresh()
    {
        lock (_gate)
        {
            try
            {
                var octets = File.ReadAllBytes(file);
                var hash = SHA256.HashData(octets);
                if (!hash.AsSpan().SequenceEqual(_copied))
                {
                    using var text = new StreamReader(new MemoryStream(octets), Encoding.UTF8);
                    PrivateFile.Write(copy, WithAddresses(text.ReadToEnd(), realms));
                    _copied = hash;
                }

                return true;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                return false;
            }
        }
    }

    public void Dispose() => File.Delete(copy);

    /// <summary>
    /// A user name that is already an address is kept only if its DOMAIN is empty or maps to the address's domain.
    /// </summary>
    internal static string WithAddresses(string users, RealmMap realms)
    {
        var lines = new StringBuilder();
        foreach (var line in users.Split('\n'))
        {
            if (line.StartsWith('#') || line.TrimEnd('\r').Split(':', 3) is not [var domain, var user, var password])
            {
                continue;
            }

            var mailDomain = realms.DomainOf(domain);
            var at = user.LastIndexOf('@');
            if (at < 0)
            {
                lines.Append($"{domain}:{user}:{password}\n");
                if (domain.Length > 0 && mailDomain is not null)
                {
                    lines.Append($":{user}@{mailDomain}:{password}\n");
                }
            }
            else if (domain.Length == 0 || user[(at + 1)..].Equals(mailDomain, StringComparison.OrdinalIgnoreCase))
            {
                lines.Append($":{user}:{password}\n");
            }
        }

        return lines.ToString();
    }
}
