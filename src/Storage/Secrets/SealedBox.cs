using System.Security.Cryptography;

namespace MailCluster.Storage.Secrets;

/// <summary>AES-256-GCM with a random nonce. A box consists of the nonce, the ciphertext and the tag.</summary>
internal static class SealedBox
{
    public const int KeyBytes = 32;

    private const int NonceBytes = 12;
    private const int TagBytes = 16;

    /// <summary>Returns eight bytes that identify a key without revealing it.</summary>
    public static byte[] IdOf(ReadOnlySpan<byte> key) => HMACSHA256.HashData(key, "key id"u8)[..8];

    /// <param name="context">Is authenticated, so the box opens only with the same context.</param>
    public static byte[] Seal(ReadOnlySpan<byte> key, ReadOnlySpan<byte> plain, ReadOnlySpan<byte> context)
    {
        var box = new byte[NonceBytes + plain.Length + TagBytes];
        RandomNumberGenerator.Fill(box.AsSpan(0, NonceBytes));
        using var aes = new AesGcm(key, TagBytes);
        aes.Encrypt(
            box.AsSpan(0, NonceBytes), plain, box.AsSpan(NonceBytes, plain.Length), box.AsSpan(^TagBytes), context);
        return box;
    }

    /// <exception cref="CryptographicException">The box was changed, or the key or the context is wrong.</exception>
    public static byte[] Open(ReadOnlySpan<byte> key, ReadOnlySpan<byte> box, ReadOnlySpan<byte> context)
    {
        if (box.Length < NonceBytes + TagBytes)
        {
            throw new CryptographicException("The encrypted value is truncated.");
        }

        var plain = new byte[box.Length - NonceBytes - TagBytes];
        using var aes = new AesGcm(key, TagBytes);
        aes.Decrypt(box[..NonceBytes], box[NonceBytes..^TagBytes], box[^TagBytes..], plain, context);
        return plain;
    }
}
