using System.Buffers.Text;
using System.Security.Cryptography;

namespace MailCluster.Jmap.Push;

/// <summary>A client's keys, which encrypt its push messages (RFC 8291).</summary>
internal sealed record PushEncryption(byte[] PublicKey, byte[] Secret)
{
    /// <summary>Returns null for invalid keys. Padding is optional, and plain base64 is accepted too.</summary>
    public static PushEncryption? Parse(string p256dh, string auth)
    {
        try
        {
            var keys = new PushEncryption(Decode(p256dh), Decode(auth));
            using var valid = keys is { PublicKey: [4, ..] and { Length: 65 }, Secret.Length: 16 } ? keys.Open() : null;
            return valid is null ? null : keys;
        }
        catch (Exception e) when (e is FormatException or CryptographicException)
        {
            return null;
        }

        static byte[] Decode(string text) => Base64Url.DecodeFromChars(text.Replace('+', '-').Replace('/', '_'));
    }

    /// <summary>Returns the public key as an uncompressed point.</summary>
    public static byte[] PointOf(ECAlgorithm key)
    {
        var point = key.ExportParameters(includePrivateParameters: false).Q;
        return [4, .. point.X!, .. point.Y!];
    }

    public byte[] Encrypt(byte[] message)
    {
        using var sender = ECDiffieHellman.Create(ECCurve.NamedCurves.nistP256);
        return Encrypt(message, sender, RandomNumberGenerator.GetBytes(16));
    }

    /// <summary>Returns one record of "aes128gcm" (RFC 8188) with its header, which gives a size of 4,096.</summary>
    public byte[] Encrypt(byte[] message, ECDiffieHellman sender, byte[] salt)
    {
        using var receiver = Open();
        using var peer = receiver.PublicKey;
        var point = PointOf(sender);
        var key = Derive(
            sender.DeriveRawSecretAgreement(peer), 32, Secret, [.. "WebPush: info\0"u8, .. PublicKey, .. point]);
        using var aes = new AesGcm(Derive(key, 16, salt, [.. "Content-Encoding: aes128gcm\0"u8]), 16);
        byte[] record = [.. message, 2], tag = new byte[16];
        aes.Encrypt(Derive(key, 12, salt, [.. "Content-Encoding: nonce\0"u8]), record, record, tag);
        return [.. salt, 0, 0, 16, 0, (byte)point.Length, .. point, .. record, .. tag];
    }

    private static byte[] Derive(byte[] key, int length, byte[] salt, byte[] info) =>
        HKDF.DeriveKey(HashAlgorithmName.SHA256, key, length, salt, info);

    private ECDiffieHellman Open() => ECDiffieHellman.Create(new ECParameters
    {
        Curve = ECCurve.NamedCurves.nistP256, Q = new() { X = PublicKey[1..33], Y = PublicKey[33..] },
    });
}
