using System.Security.Cryptography;
using System.Text;
using MailCluster.Shared.Text;
using MailCluster.Storage.Secrets;

namespace MailCluster.Admin.Migration.Exports;

/// <summary>The key of an export's secrets. It is derived from the passphrase with PBKDF2 (RFC 8018 §5.2).</summary>
internal sealed class ExportKey(string passphrase, byte[] salt)
{
    public const int PassphraseLengthMin = 12;
    public const int PassphraseLengthMax = 1000;

    /// <summary>This is part of the format, so that an export cannot choose how long its reader computes.</summary>
    private const int Iterations = 600_000;

    private const int SaltBytes = 16;

    // Keyboards of different systems compose accented letters differently.
    private readonly byte[] _key = Rfc2898DeriveBytes.Pbkdf2(
        Encoding.UTF8.GetBytes(CompatibilityComposition.Normalize(passphrase)), salt, Iterations,
        HashAlgorithmName.SHA256, SealedBox.KeyBytes);

    public string Salt { get; } = Convert.ToBase64String(salt);

    public static ExportKey Create(string passphrase) => new(passphrase, RandomNumberGenerator.GetBytes(SaltBytes));

    public static bool IsValid(string passphrase) =>
        passphrase.Length is >= PassphraseLengthMin and <= PassphraseLengthMax
        && !passphrase.EnumerateRunes().Any(static rune => Rune.IsControl(rune) || rune.Value is 0xFFFD);

    /// <param name="file">The name in the export. It is authenticated, so that files cannot be exchanged.</param>
    public byte[] Seal(string file, byte[] content) => SealedBox.Seal(_key, content, Encoding.UTF8.GetBytes(file));

    /// <exception cref="CryptographicException">The passphrase is wrong, or the file was changed.</exception>
    public byte[] Open(string file, byte[] content) => SealedBox.Open(_key, content, Encoding.UTF8.GetBytes(file));
}
