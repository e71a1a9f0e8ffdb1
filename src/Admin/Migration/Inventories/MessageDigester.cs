using System.Buffers;
using System.Buffers.Text;
using System.Security.Cryptography;
using MailCluster.Shared.Wire;

namespace MailCluster.Admin.Migration.Inventories;

/// <summary>
/// Computes the digests by which both sides of a move are compared. The header's digest ignores white space and colons,
/// which IMAP servers rewrite when they send a header alone. The content's digest ignores only CR.
/// </summary>
internal sealed class MessageDigester(bool withContent) : IDisposable
{
    /// <summary>The rest of a longer header counts as body.</summary>
    private const int HeaderOctetsMax = 64 * 1024;

    private const int DigestOctets = 16;

    /// <summary>Dovecot sends this byte in place of NUL, so both count as the same.</summary>
    private const byte ForNul = 0x80;

    private readonly ArrayBufferWriter<byte> _header = new();
    private readonly IncrementalHash? _content =
        withContent ? IncrementalHash.CreateHash(HashAlgorithmName.SHA256) : null;

    private WireOctetCounter _size;
    private bool _isLineEmpty = true;

    public bool HasHeader { get; private set; }

    /// <summary>Returns the digest of a script, a metadata value or a name.</summary>
    public static string OfValue(ReadOnlySpan<byte> value) => TextOf(SHA256.HashData(value));

    public static async Task<MessageDigest> OfAsync(Stream message, bool withContent, CancellationToken cancel)
    {
        using var digester = new MessageDigester(withContent);
        using var buffer = MemoryPool<byte>.Shared.Rent(HeaderOctetsMax);
        while (await message.ReadAsync(buffer.Memory, cancel) is > 0 and var count)
        {
            digester.Add(buffer.Memory.Span[..count]);
        }

        return digester.Finish();
    }

    public void Add(ReadOnlySpan<byte> piece)
    {
        if (piece.Contains((byte)0))
        {
            var copy = new byte[piece.Length];
            piece.Replace(copy, (byte)0, ForNul);
            piece = copy;
        }

        _size.Add(piece);
        for (var at = 0; at < piece.Length && !HasHeader; at++)
        {
            var octet = piece[at];
            if (octet is > (byte)' ' and not (byte)':')
            {
                _header.GetSpan(1)[0] = octet;
                _header.Advance(1);
            }

            HasHeader = (octet == '\n' && _isLineEmpty) || _header.WrittenCount == HeaderOctetsMax;
            _isLineEmpty = octet == '\n' || (octet == '\r' && _isLineEmpty);
        }

        if (_content is not null)
        {
            foreach (var run in piece.Split((byte)'\r'))
            {
                _content.AppendData(piece[run]);
            }
        }
    }

    public MessageDigest Finish() => new(
        OfValue(_header.WrittenSpan), _size.Total(finish: true),
        _content is null ? null : TextOf(_content.GetHashAndReset()));

    public void Dispose() => _content?.Dispose();

    private static string TextOf(byte[] hash) => Base64Url.EncodeToString(hash.AsSpan(0, DigestOctets));
}
