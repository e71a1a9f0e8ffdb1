using System.Buffers.Binary;
using System.IO.Compression;
using SharpCompress.Compressors.BZip2;
using SharpCompress.Compressors.ZStandard;

namespace MailCluster.Frontend.Import;

/// <summary>
/// A way in which Dovecot's zlib plugin keeps messages. The file's name does not say it, its first octets do.
/// </summary>
/// <param name="Name">For the administrator.</param>
internal sealed record Packing(string Name, byte[] FirstOctets, Func<Stream, Stream> Unpack)
{
    private static readonly Packing Gzip =
        new("gzip", [0x1F, 0x8B], packed => new GZipStream(packed, CompressionMode.Decompress));

    private static readonly Packing[] All =
    [
        Gzip,
        new("bzip2", [.. "BZh"u8], packed => new BZip2Stream(
            packed, SharpCompress.Compressors.CompressionMode.Decompress, true)),
        new("zstd", [0x28, 0xB5, 0x2F, 0xFD], packed => new DecompressionStream(packed, 0, true, false)),
        new("lz4", DovecotLz4Stream.FirstOctets, packed => new DovecotLz4Stream(packed)),
    ];

    /// <summary>Null: it is none of them.</summary>
    public static Packing? Of(ReadOnlySpan<byte> beginning)
    {
        foreach (var packing in All)
        {
            if (beginning.StartsWith(packing.FirstOctets))
            {
                return packing;
            }
        }

        return null;
    }

    /// <summary>
    /// Unpacks all of it for its length and its beginning: that it is damaged is known before a part of it was sent,
    /// and what grows beyond all bounds is left there.
    /// </summary>
    /// <param name="open">The packed file.</param>
    /// <param name="beginning">Is filled as far as there is something.</param>
    /// <exception cref="SourceFault">It is damaged, or larger than <paramref name="octetsMax"/>.</exception>
    public long Measure(Func<Stream> open, long octetsMax, Span<byte> beginning, out int beginningLength)
    {
        var octets = 0L;
        beginningLength = 0;
        try
        {
            using var unpacked = Unpack(open());
            var buffer = new byte[64 * 1024];
            for (int count; octets <= octetsMax && (count = unpacked.Read(buffer, 0, buffer.Length)) > 0;)
            {
                var kept = buffer.AsSpan(0, Math.Min(count, beginning.Length - beginningLength));
                kept.CopyTo(beginning[beginningLength..]);
                beginningLength += kept.Length;
                octets += count;
            }
        }
        catch (Exception fault)
        {
            // Each library has exceptions of its own for octets that do not fit.
            throw new SourceFault($"The file is compressed with {Name} and damaged: {fault.Message}");
        }

        if (octets > octetsMax)
        {
            throw new SourceFault(
                $"The file is compressed with {Name} and expands beyond the message size limit of {octetsMax} bytes.");
        }

        return this != Gzip || EndsWithLength(open, octets) ? octets
            : throw new SourceFault($"The file is compressed with {Name} and damaged: its end is missing.");
    }

    /// <summary>RFC 1952 §2.3.1, ISIZE: GZipStream takes a file that was cut off for a whole one.</summary>
    private static bool EndsWithLength(Func<Stream> open, long octets)
    {
        using var packed = open();
        Span<byte> length = stackalloc byte[sizeof(uint)];
        packed.Position = Math.Max(packed.Length - length.Length, 0);
        packed.ReadExactly(length);
        return BinaryPrimitives.ReadUInt32LittleEndian(length) == (uint)octets;
    }
}
