using System.Buffers.Binary;
using System.Collections.Immutable;
using System.IO.Compression;
using System.Security.Cryptography;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Tracing;

namespace MailCluster.Actors.Tracing;

/// <summary>
/// The stored format of a trace block: its length in four bytes, followed by its content compressed with Brotli (RFC
/// 7932) to about a third of its size.
/// </summary>
public static class TracePacking
{
    /// <summary>
    /// The low bits of a block id, which distinguish blocks of the same millisecond. The other bits are the time.
    /// </summary>
    private const int SaltBits = 20;

    private const int Quality = 1;
    private const int WindowBits = 18;

    /// <summary>This exceeds the size of any valid block, so a greater length indicates corruption.</summary>
    private const int OctetsMax = 4 * TraceBlockWriter.OctetsFull;

    /// <summary>Returns the smallest id of a block that starts at the given time.</summary>
    public static long IdOf(DateTimeOffset start) =>
        Math.Clamp(start.ToUnixTimeMilliseconds(), 0, long.MaxValue >> SaltBits) << SaltBits;

    public static long NewId(DateTimeOffset start) => IdOf(start) | (long)RandomNumberGenerator.GetInt32(1 << SaltBits);

    public static DateTimeOffset StartOf(long id) => DateTimeOffset.FromUnixTimeMilliseconds(id >> SaltBits);

    private static byte[] Pack(ReadOnlySpan<byte> octets)
    {
        var packed = new byte[sizeof(int) + BrotliEncoder.GetMaxCompressedLength(octets.Length)];
        BinaryPrimitives.WriteInt32BigEndian(packed, octets.Length);
        return BrotliEncoder.TryCompress(octets, packed.AsSpan(sizeof(int)), out var written, Quality, WindowBits)
            ? packed[..(sizeof(int) + written)]
            : throw new InvalidOperationException("The buffer for the compressed trace block is too small.");
    }

    /// <summary>Reports the events that match the filter. Returns false if the block is damaged.</summary>
    public static bool TryRead(TraceBlock block, TraceFilter filter, Action<int, TraceEvent> found)
    {
        var packed = block.Octets.Span;
        if (packed.Length < sizeof(int) || BinaryPrimitives.ReadInt32BigEndian(packed) is < 1 or > OctetsMax)
        {
            return false;
        }

        var octets = new byte[BinaryPrimitives.ReadInt32BigEndian(packed)];
        if (!BrotliDecoder.TryDecompress(packed[sizeof(int)..], octets, out var length) || length != octets.Length
            || octets[0] != TraceBlockWriter.Version)
        {
            return false;
        }

        var reader = new TraceBlockReader(StartOf(block.Id), octets);
        for (var index = 0; reader.TryRead(filter, out var what); index++)
        {
            found(index, what);
        }

        return true;
    }

    /// <summary>Returns the block of "erased" events to store in the transaction that deletes these bodies.</summary>
    public static TraceBlock Erased(ImmutableArray<BodyId> messages, DateTimeOffset now)
    {
        var id = NewId(now);
        var writer = new TraceBlockWriter(StartOf(id));
        foreach (var message in messages)
        {
            writer.Add(new TraceEvent(now, TraceKind.Erased, message));
        }

        return Block(id, writer);
    }

    internal static TraceBlock Block(long id, TraceBlockWriter writer) => Pack(Unpacked(id, writer));

    /// <summary>Makes a quick, uncompressed copy of a block, so that the writer can continue to add events.</summary>
    internal static TraceBlock Unpacked(long id, TraceBlockWriter writer) =>
        new(id, writer.Count, writer.Keys.ToArray(), writer.Octets.ToArray());

    internal static TraceBlock Pack(TraceBlock unpacked) => unpacked with { Octets = Pack(unpacked.Octets.Span) };
}
