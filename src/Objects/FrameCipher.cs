using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;
using ZstdSharp;

namespace MailCluster.Objects;

/// <summary>
/// Seals and opens the frames of one body: base64 is decoded, then zstd compresses, then AES-256-GCM encrypts. Each
/// sealing uses a new key, so the frame's number and the body's id make a unique nonce. It is not thread-safe.
/// </summary>
internal sealed class FrameCipher(byte[] key, long body) : IDisposable
{
    public const int KeyOctets = 32;

    private const int TagOctets = 16;
    private const int NonceOctets = 12;

    /// <summary>On ordinary mail, level 9 saves only 1 % more.</summary>
    private const int Level = 1;

    [ThreadStatic]
    private static Compressor? t_compressor;

    [ThreadStatic]
    private static Decompressor? t_decompressor;

    private readonly AesGcm _aes = new(key, TagOctets);

    public static int SealedMax(int octets) => Compressor.GetCompressBound(Base64Runs.FoldedMax(octets)) + TagOctets;

    /// <param name="context">Is authenticated, but not stored in the frame.</param>
    /// <returns>The size of the frame.</returns>
    public int Seal(int number, ReadOnlySpan<byte> plain, Span<byte> frame, ReadOnlySpan<byte> context = default)
    {
        var folded = ArrayPool<byte>.Shared.Rent(Base64Runs.FoldedMax(plain.Length));
        var octets = (t_compressor ??= new(Level)).Wrap(folded.AsSpan(0, Base64Runs.Fold(plain, folded)), frame);
        ArrayPool<byte>.Shared.Return(folded);
        _aes.Encrypt(
            Nonce(number, stackalloc byte[NonceOctets]), frame[..octets], frame[..octets],
            frame.Slice(octets, TagOctets), context);
        return octets + TagOctets;
    }

    /// <summary>Decrypts the frame in place, and returns the compressed bytes.</summary>
    /// <exception cref="CryptographicException">The frame was changed.</exception>
    public Span<byte> Decrypt(int number, Span<byte> frame, ReadOnlySpan<byte> context = default)
    {
        if (frame.Length < TagOctets)
        {
            throw new CryptographicException("The frame is truncated.");
        }

        var packed = frame[..^TagOctets];
        _aes.Decrypt(Nonce(number, stackalloc byte[NonceOctets]), packed, frame[^TagOctets..], packed, context);
        return packed;
    }

    /// <summary>Fills <paramref name="plain"/>, and overwrites the frame.</summary>
    /// <exception cref="CryptographicException">The frame was changed.</exception>
    public void Open(int number, Span<byte> frame, Span<byte> plain, ReadOnlySpan<byte> context = default)
    {
        var packed = Decrypt(number, frame, context);
        var folded = ArrayPool<byte>.Shared.Rent(Base64Runs.FoldedMax(plain.Length));
        var octets = Base64Runs.Unfold(folded.AsSpan(0, (t_decompressor ??= new()).Unwrap(packed, folded)), plain);
        ArrayPool<byte>.Shared.Return(folded);
        if (octets != plain.Length)
        {
            throw new CryptographicException("The frame does not have its recorded size.");
        }
    }

    public void Dispose() => _aes.Dispose();

    private Span<byte> Nonce(int number, Span<byte> nonce)
    {
        BinaryPrimitives.WriteInt32LittleEndian(nonce, number);
        BinaryPrimitives.WriteInt64LittleEndian(nonce[sizeof(int)..], body);
        return nonce;
    }
}
