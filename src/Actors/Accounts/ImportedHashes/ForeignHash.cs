using System.Security.Cryptography;
using System.Text;

namespace MailCluster.Actors.Accounts.Foreign;

/// <summary>
/// A password hash imported from another server. It can only verify a password. It is kept until the user logs in with
/// the plaintext password, from which SCRAM credentials are then derived.
/// </summary>
public sealed class ForeignHash
{
    /// <summary>
    /// The maximum length of a password in UTF-8 bytes. It exceeds any real password and limits the work that an
    /// attacker can cause.
    /// </summary>
    public const int PasswordOctetsMax = 512;

    private readonly Func<byte[], bool> _matches;

    internal ForeignHash(string scheme, string text, Func<byte[], bool> matches)
    {
        Scheme = scheme;
        Text = text;
        _matches = matches;
    }

    /// <summary>Dovecot's name for the scheme, such as "SHA512-CRYPT".</summary>
    public string Scheme { get; }

    /// <summary>The stored form, "{SCHEME}value".</summary>
    public string Text { get; }

    /// <summary>True for Argon2, which needs up to 256 MiB per check.</summary>
    public bool NeedsMuchMemory { get; init; }

    /// <summary>True for the schemes whose usual cost exceeds that of SCRAM's 4,096 iterations.</summary>
    internal bool IsSlow =>
        Scheme is "ARGON2ID" or "ARGON2I" or "BLF-CRYPT" or "SHA512-CRYPT" or "SHA256-CRYPT" or "PBKDF2";

    /// <summary>Verifies a password. This takes between milliseconds and seconds of CPU time.</summary>
    public bool Matches(string password)
    {
        var octets = Encoding.UTF8.GetBytes(password);
        var matches = octets.Length is > 0 and <= PasswordOctetsMax && _matches(octets);
        CryptographicOperations.ZeroMemory(octets);
        return matches;
    }
}
