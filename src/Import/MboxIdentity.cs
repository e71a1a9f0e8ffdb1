using System.Buffers;
using System.Security.Cryptography;

namespace MailCluster.Import;

/// <summary>
/// Identifies an mbox message by a digest that ignores line endings and the header fields that servers change.
/// </summary>
/// <param name="Digest">The 32-byte digest.</param>
/// <param name="Earlier">
/// The digests that earlier versions, which hashed every byte, may have used: for the message as it is now, and as it
/// was before it was read.
/// </param>
internal sealed record MboxIdentity(byte[] Digest, IReadOnlyList<byte[]> Earlier)
{
    private const int BufferOctets = 64 * 1024;

    /// <summary>Status fields are removed only from this many bytes at the start of a header.</summary>
    private const int HeaderOctetsMax = 1024 * 1024;

    public static MboxIdentity Of(ReadOctets read, MboxMessage message)
    {
        var header = new byte[Math.Min(message.Body - message.Mark, HeaderOctetsMax)];
        for (int from = 0, count; from < header.Length; from += count)
        {
            count = ReadSome(read, header.AsSpan(from), message.Mark + from);
        }

        using var digest = new LineDigest();
        digest.Add(MboxFields.WithoutChanging(header));
        IncrementalHash[] earlier =
        [
            StartDigest(header),
            .. MboxFields.WhenUnread(header).Where(unread => !unread.SequenceEqual(header)).Select(StartDigest),
        ];
        var buffer = ArrayPool<byte>.Shared.Rent(BufferOctets);
        for (long at = message.Mark + header.Length, count; at < message.End; at += count)
        {
            var piece = buffer.AsSpan(0, (int)Math.Min(buffer.Length, message.End - at));
            piece = piece[..ReadSome(read, piece, at)];
            count = piece.Length;
            digest.Add(piece);
            foreach (var one in earlier)
            {
                one.AppendData(piece);
            }
        }

        ArrayPool<byte>.Shared.Return(buffer);
        var own = digest.End();
        return new(own, [.. earlier.Select(EndDigest).Where(one => !one.SequenceEqual(own))]);
    }

    private static int ReadSome(ReadOctets read, Span<byte> buffer, long offset) =>
        read(buffer, offset) is > 0 and var count ? count
            : throw new SourceFault("The file was truncated while it was being read.");

    private static IncrementalHash StartDigest(byte[] header)
    {
        var digest = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        digest.AppendData(header);
        return digest;
    }

    private static byte[] EndDigest(IncrementalHash digest)
    {
        using (digest)
        {
            return digest.GetHashAndReset();
        }
    }

    /// <summary>A SHA-256 digest that treats CRLF as LF.</summary>
    private sealed class LineDigest : IDisposable
    {
        private readonly IncrementalHash _digest = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        private bool _endsInCr;

        public void Dispose() => _digest.Dispose();

        public void Add(ReadOnlySpan<byte> octets)
        {
            while (!octets.IsEmpty)
            {
                if (_endsInCr && octets[0] != (byte)'\n')
                {
                    _digest.AppendData("\r"u8);
                }

                var cr = octets.IndexOf((byte)'\r');
                _digest.AppendData(cr < 0 ? octets : octets[..cr]);
                _endsInCr = cr >= 0;
                octets = cr < 0 ? [] : octets[(cr + 1)..];
            }
        }

        public byte[] End()
        {
            _digest.AppendData(_endsInCr ? "\r"u8 : []);
            return _digest.GetHashAndReset();
        }
    }
}
