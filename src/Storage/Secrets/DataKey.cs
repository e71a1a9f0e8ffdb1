using System.Security.Cryptography;
using System.Text;

namespace MailCluster.Storage.Secrets;

/// <summary>
/// The key that encrypts a store's secrets. An encrypted value consists of <see cref="Marker"/>, eight bytes that
/// identify the key, the salt of its subkey if the column uses subkeys, and a <see cref="SealedBox"/>.
/// </summary>
internal sealed class DataKey
{
    private const int SaltBytes = 8;

    private readonly byte[] _key;
    private readonly byte[] _prefix;

    private DataKey(byte[] key)
    {
        _key = key;
        _prefix = [.. Marker, .. SealedBox.IdOf(key)];
    }

    /// <summary>Starts every encrypted value. Neither DER nor text starts with a zero byte.</summary>
    public static ReadOnlySpan<byte> Marker => "\0sealed1"u8;

    /// <summary>Starts every value that this key has encrypted.</summary>
    public ReadOnlySpan<byte> Prefix => _prefix;

    /// <summary>Identifies the key without revealing it.</summary>
    public string Id => Convert.ToHexStringLower(Prefix[Marker.Length..]);

    public static DataKey Generate() => new(RandomNumberGenerator.GetBytes(SealedBox.KeyBytes));

    /// <exception cref="CryptographicException">The value is damaged, or another master key wrapped it.</exception>
    public static DataKey Unwrap(ReadOnlySpan<byte> wrapped, MasterKey master) =>
        new(SealedBox.Open(master.Bytes, wrapped, "data key"u8));

    public byte[] Wrap(MasterKey master) => SealedBox.Seal(master.Bytes, _key, "data key"u8);

    public byte[] Encrypt(SecretColumn column, ReadOnlySpan<byte> secret)
    {
        var salt = RandomNumberGenerator.GetBytes(column.UsesSubkeys ? SaltBytes : 0);
        return [.. _prefix, .. salt, .. SealedBox.Seal(KeyFor(salt), secret, ContextOf(column))];
    }

    /// <exception cref="CryptographicException">The value is damaged, or another key encrypted it.</exception>
    public byte[] Decrypt(SecretColumn column, ReadOnlySpan<byte> stored)
    {
        if (!stored.StartsWith(_prefix))
        {
            throw new CryptographicException("The value was encrypted with the data key of another store.");
        }

        var box = Math.Min(stored.Length, _prefix.Length + (column.UsesSubkeys ? SaltBytes : 0));
        return SealedBox.Open(KeyFor(stored[_prefix.Length..box]), stored[box..], ContextOf(column));
    }

    private byte[] KeyFor(ReadOnlySpan<byte> salt) => salt.IsEmpty ? _key
        : HKDF.Expand(HashAlgorithmName.SHA256, _key, SealedBox.KeyBytes, [.. "subkey"u8, .. salt]);

    /// <summary>The row's key is not authenticated, because removing and renaming a domain change it.</summary>
    private static byte[] ContextOf(SecretColumn column) => Encoding.ASCII.GetBytes($"{column.Table}.{column.Column}");
}
