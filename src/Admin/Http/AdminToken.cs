using System.Security.Cryptography;
using System.Text;
using MailCluster.Storage;

namespace MailCluster.Admin.Http;

/// <summary>
/// The bearer token of the admin API (RFC 6750). Its file has one line and is readable only by its owner.
/// </summary>
internal sealed class AdminToken
{
    private const int Octets = 32;

    private readonly byte[] _digest;

    private AdminToken(string text) => _digest = SHA256.HashData(Encoding.UTF8.GetBytes(text));

    /// <summary>Reads the file. If it does not exist, first creates it with 32 random bytes in hexadecimal.</summary>
    /// <exception cref="IOException">The file is empty, or cannot be read or created.</exception>
    public static AdminToken LoadOrMake(string file)
    {
        var full = Path.GetFullPath(file);
        if (!File.Exists(full))
        {
            PrivateFile.Write(full, Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(Octets)) + "\n");
        }

        var text = File.ReadAllText(full).Trim();
        return text.Length > 0 ? new AdminToken(text) : throw new IOException($"The admin token file {full} is empty.");
    }

    /// <summary>Compares hashes in constant time, so that timing reveals neither the token nor its length.</summary>
    public bool Matches(string given) =>
        CryptographicOperations.FixedTimeEquals(_digest, SHA256.HashData(Encoding.UTF8.GetBytes(given)));
}
