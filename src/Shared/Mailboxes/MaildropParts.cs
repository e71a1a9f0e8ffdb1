using System.Collections.Immutable;

namespace MailCluster.Shared.Mailboxes;

/// <summary>
/// Serializes a snapshot in parts for another node. Each part holds whole messages, which usually take 10 to 20 bytes.
/// A message is five varints (7 bits per byte, least significant first): the difference from the previous number, the
/// difference from the previous body id (zigzag), the stored size, the wire size minus the stored size (zigzag), and
/// the traits times two. The last has its low bit set if an imported unique-id follows, as a length byte and its
/// characters. The format is frozen, because other versions read it.
/// </summary>
public sealed class MaildropPartWriter(MaildropSnapshot snapshot)
{
    /// <summary>The minimum size of a part, which always has room for one message.</summary>
    public const int PartOctetsMin = 128;

    private const int EntryOctetsMax = (5 * 10) + 1;

    private int _next;
    private long _number;
    private long _body;

    public bool IsAtEnd => _next == snapshot.Messages.Length;

    /// <summary>Writes as many messages as are sure to fit, and returns the number of bytes written.</summary>
    /// <param name="part">A buffer of at least <see cref="PartOctetsMin"/> bytes.</param>
    public int Write(Span<byte> part)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(part.Length, PartOctetsMin);
        var at = 0;
        while (!IsAtEnd)
        {
            ref readonly var entry = ref snapshot.Messages.AsSpan()[_next];
            var importedId = snapshot.ForeignUniqueIds is { } ids ? ids.Of(entry.Number) : default;
            if (at + EntryOctetsMax + importedId.Length > part.Length)
            {
                break;
            }

            Put(part, ref at, (ulong)(entry.Number.Value - _number));
            Put(part, ref at, ZigZag(entry.Body.Value - _body));
            Put(part, ref at, entry.Octets);
            Put(part, ref at, ZigZag((long)entry.WireOctets - entry.Octets));
            Put(part, ref at, ((ulong)entry.Traits << 1) | (importedId.IsEmpty ? 0UL : 1UL));
            if (!importedId.IsEmpty)
            {
                part[at++] = (byte)importedId.Length;
                importedId.CopyTo(part[at..]);
                at += importedId.Length;
            }

            _number = entry.Number.Value;
            _body = entry.Body.Value;
            _next++;
        }

        return at;
    }

    private static ulong ZigZag(long value) => (ulong)((value << 1) ^ (value >> 63));

    private static void Put(Span<byte> part, ref int at, ulong value)
    {
        while (value >= 0x80)
        {
            part[at++] = (byte)(value | 0x80);
            value >>= 7;
        }

        part[at++] = (byte)value;
    }
}

/// <summary>Reassembles a snapshot from the parts that <see cref="MaildropPartWriter"/> wrote.</summary>
public sealed class MaildropPartReader
{
    private readonly ImmutableArray<MessageEntry>.Builder _messages = ImmutableArray.CreateBuilder<MessageEntry>();
    private readonly ForeignUniqueIds.Builder _importedIds = new();
    private long _number;
    private long _body;

    /// <summary>The number of messages read so far.</summary>
    public int Count => _messages.Count;

    /// <summary>Preallocates memory for this many messages. It is only a hint; call it before the first part.</summary>
    public void Expect(int messages) => _messages.Capacity = Math.Max(_messages.Count, Math.Min(messages, 1 << 20));

    /// <summary>Reads one part. Returns false if it is malformed, in which case the reader must be discarded.</summary>
    public bool TryRead(ReadOnlySpan<byte> part)
    {
        while (!part.IsEmpty)
        {
            if (!TryReadOne(ref part))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Builds the snapshot. Call it once, after the last part.</summary>
    public MaildropSnapshot ToSnapshot(MailboxId mailbox, long generation) =>
        new(mailbox, generation, _messages.DrainToImmutable(), _importedIds.Build());

    private bool TryReadOne(ref ReadOnlySpan<byte> part)
    {
        if (!TryTake(ref part, out var number) || !TryTake(ref part, out var body)
            || !TryTake(ref part, out var octets) || !TryTake(ref part, out var more)
            || !TryTake(ref part, out var traits))
        {
            return false;
        }

        var wire = (long)octets + UnZigZag(more);
        if (number is 0 or > long.MaxValue || octets > uint.MaxValue || wire is < 0 or > uint.MaxValue
            || traits >> 1 > int.MaxValue)
        {
            return false;
        }

        _number = unchecked(_number + (long)number);
        _body = unchecked(_body + UnZigZag(body));
        if (_number < 0)
        {
            return false;
        }

        _messages.Add(new MessageEntry(
            new MessageNumber(_number), new BodyId(_body), (uint)octets, (uint)wire, (MessageTraits)(traits >> 1)));
        return (traits & 1) == 0 || TryReadForeign(ref part);
    }

    private bool TryReadForeign(ref ReadOnlySpan<byte> part)
    {
        if (part.IsEmpty || part[0] is 0 or > ForeignUniqueId.OctetsMax || part.Length <= part[0])
        {
            return false;
        }

        var length = part[0];
        _importedIds.Add(new MessageNumber(_number), part.Slice(1, length));
        part = part[(1 + length)..];
        return true;
    }

    private static long UnZigZag(ulong value) => (long)(value >> 1) ^ -(long)(value & 1);

    private static bool TryTake(ref ReadOnlySpan<byte> part, out ulong value)
    {
        value = 0;
        for (var i = 0; i < part.Length && i < 10; i++)
        {
            value |= (ulong)(part[i] & 0x7F) << (7 * i);
            if (part[i] < 0x80)
            {
                part = part[(i + 1)..];
                return true;
            }
        }

        return false;
    }
}
