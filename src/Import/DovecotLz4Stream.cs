using System.Buffers.Binary;
using K4os.Compression.LZ4;

namespace MailCluster.Import;

/// <summary>
/// Decompresses Dovecot's own LZ4 framing (its src/lib-compression/iostream-lz4.h). The format is
/// <see cref="FirstOctets"/>, the maximum uncompressed block size, and then length-prefixed blocks. Numbers are 32-bit
/// big-endian.
/// </summary>
internal sealed class DovecotLz4Stream(Stream packed) : ReadOnlyStream
{
    /// <summary>The largest block that Dovecot accepts. It writes blocks of 64 KiB.</summary>
    private const int BlockOctetsMax = 1024 * 1024;

    public static readonly byte[] FirstOctets = [.. "Dovecot-LZ4\r*"u8, 0x9B, 0xC5];

    private static readonly int PackedOctetsMax = LZ4Codec.MaximumOutputSize(BlockOctetsMax);

    private byte[] _block = [];
    private byte[] _packedBlock = [];
    private int _from;
    private int _to;

    public override int Read(Span<byte> buffer)
    {
        while (_from == _to)
        {
            if (!TryReadBlock())
            {
                return 0;
            }
        }

        var count = Math.Min(buffer.Length, _to - _from);
        _block.AsSpan(_from, count).CopyTo(buffer);
        _from += count;
        return count;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            packed.Dispose();
        }

        base.Dispose(disposing);
    }

    /// <exception cref="InvalidDataException">A block is damaged or too large.</exception>
    private bool TryReadBlock()
    {
        if (_block.Length == 0)
        {
            packed.ReadExactly(stackalloc byte[FirstOctets.Length]);
            _block = new byte[ReadNumber(BlockOctetsMax) ?? throw new EndOfStreamException()];
        }

        if (ReadNumber(PackedOctetsMax) is not { } length)
        {
            return false;
        }

        if (_packedBlock.Length < length)
        {
            _packedBlock = new byte[length];
        }

        packed.ReadExactly(_packedBlock, 0, length);
        _from = 0;
        _to = LZ4Codec.Decode(_packedBlock.AsSpan(0, length), _block);
        return _to > 0 ? true : throw new InvalidDataException("An LZ4 block cannot be decompressed.");
    }

    /// <summary>Returns null at the end of the stream.</summary>
    private int? ReadNumber(int max)
    {
        Span<byte> octets = stackalloc byte[sizeof(int)];
        var count = packed.ReadAtLeast(octets, octets.Length, throwOnEndOfStream: false);
        if (count == 0)
        {
            return null;
        }

        var number = BinaryPrimitives.ReadInt32BigEndian(octets);
        return count == octets.Length && number > 0 && number <= max
            ? number : throw new InvalidDataException("An LZ4 block has an invalid length.");
    }
}
