using System.Text;

namespace MailCluster.Shared.Tracing;

/// <summary>
/// Reads a block written by <see cref="TraceBlockWriter"/>. If the block is corrupt, only the events before the damage
/// are returned.
/// </summary>
public ref struct TraceBlockReader
{
    private static readonly long Earliest = DateTimeOffset.MinValue.ToUnixTimeMilliseconds();
    private static readonly long Latest = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    private readonly long _start;
    private ReadOnlySpan<byte> _rest;

    /// <param name="start">The block's start time.</param>
    /// <exception cref="NotSupportedException">The block has an unknown format version.</exception>
    public TraceBlockReader(DateTimeOffset start, ReadOnlySpan<byte> octets)
    {
        _start = start.ToUnixTimeMilliseconds();
        if (octets.IsEmpty || octets[0] != TraceBlockWriter.Version)
        {
            throw new NotSupportedException("A message trace block was written in an unsupported format version.");
        }

        _rest = octets[1..];
    }

    /// <summary>
    /// Reads the next event that matches the filter. Cheap checks run first, to avoid decoding strings.
    /// </summary>
    public bool TryRead(TraceFilter filter, out TraceEvent found)
    {
        while (!_rest.IsEmpty)
        {
            var kind = (TraceKind)_rest[0];
            _rest = _rest[1..];
            if (!TryTime(out var at) || !TryNumber(out var message) || !TryNumber(out var mailbox)
                || !TryNumber(out var octets) || !TryText(out var source) || !TryText(out var sender)
                || !TryText(out var recipient) || !TryText(out var user) || !TryText(out var reason))
            {
                _rest = default;
                break;
            }

            if (!filter.MayTake(at, kind, new((long)message)))
            {
                continue;
            }

            found = new TraceEvent(
                DateTimeOffset.FromUnixTimeMilliseconds(at), kind, new((long)message), new((long)mailbox),
                (long)octets, Text(source), Text(sender), Text(recipient), Text(user), Text(reason));
            if (filter.Takes(found))
            {
                return true;
            }
        }

        found = default;
        return false;
    }

    private static string Text(ReadOnlySpan<byte> octets) =>
        octets.IsEmpty ? string.Empty : Encoding.UTF8.GetString(octets);

    /// <summary>Reads a timestamp. Returns false if it is truncated or out of range.</summary>
    private bool TryTime(out long time)
    {
        var isThere = TryNumber(out var value);
        time = unchecked(_start + ((long)(value >> 1) ^ -(long)(value & 1)));
        return isThere && time >= Earliest && time <= Latest;
    }

    private bool TryNumber(out ulong value)
    {
        value = 0;
        for (var shift = 0; shift < 64 && !_rest.IsEmpty; shift += 7)
        {
            var octet = _rest[0];
            _rest = _rest[1..];
            value |= (ulong)(octet & 0x7F) << shift;
            if (octet < 0x80)
            {
                return true;
            }
        }

        return false;
    }

    private bool TryText(out ReadOnlySpan<byte> text)
    {
        text = default;
        if (!TryNumber(out var length) || length > (ulong)_rest.Length)
        {
            return false;
        }

        text = _rest[..(int)length];
        _rest = _rest[(int)length..];
        return true;
    }
}
