using System.Buffers.Binary;
using System.IO.Compression;
using SharpCompress.Compressors.BZip2;
using SharpCompress.Compressors.ZStandard;

namespace MailCluster.Import;

/// <summary>
/// A compression format of Dovecot's zlib plugin. It is detected from a file's first bytes, because the file name does
/// not show it.
/// </summary>
/// <param name="Name">The format's name, for error messages.</param>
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

    /// <summary>Returns null if the data is not in a known compression format.</summary>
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
    /// Decompresses the whole file to get its length and first bytes. This detects damage before anything is sent, and
    /// stops at the size limit.
    /// </summary>
    /// <param name="open">Opens the compressed file.</param>
    /// <param name="beginning">Receives the first uncompressed bytes.</param>
    /// <exception cref="SourceFault">The file is damaged, or expands beyond <paramref name="octetsMax"/>.</exception>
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
            // Each compression library throws its own exception types for corrupt data.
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

    /// <summary>
    /// Checks the ISIZE trailer (RFC 1952 §2.3.1), because GZipStream does not detect truncated files.
    /// </summary>
    private static bool EndsWithLength(Func<Stream> open, long octets)
    {
        using var packed = open();
        Span<byte> length = stackalloc byte[sizeof(uint)];
        packed.Position = Math.Max(packed.Length - length.Length, 0);
        packed.ReadExactly(length);
        return BinaryPrimitives.ReadUInt32LittleEndian(length) == (uint)octets;
    }
}
