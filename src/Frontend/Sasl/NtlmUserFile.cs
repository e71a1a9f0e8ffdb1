using System.Security.Cryptography;
using System.Text;
using MailCluster.Shared.Sasl;
using MailCluster.Storage;

namespace MailCluster.Frontend.Sasl;

/// <summary>
/// gss-ntlmssp compares the name that a client sends with its users file to the letter, and curl sends the mail address
/// that it was given. So the library reads a copy of the administrator's file in which each user stands a second time,
/// by address.
/// </summary>
/// <param name="file">DOMAIN:user:password per line; lines that begin with # are comments.</param>
internal sealed class NtlmUserFile(string file, string copy, RealmMap realms) : IDisposable
{
    private readonly Lock _gate = new();
    private byte[] _copied = [];

    /// <summary>Before a login: the file may have changed.</summary>
    /// <returns>False: it cannot be read any more, or the copy not be written.</returns>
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
    /// An address in the file itself counts where its DOMAIN is left out or leads to the address's domain.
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
