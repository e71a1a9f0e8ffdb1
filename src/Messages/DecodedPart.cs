using MimeKit;

namespace MailCluster.Messages;

/// <summary>
/// Reads a MIME part with its transfer encoding removed (RFC 3516 §4.3). It reads sequentially in chunks, because a
/// part may be as large as the whole message.
/// </summary>
/// <param name="start">The offset of the part's body in the message.</param>
internal sealed class DecodedPart(long start, long end, ContentEncoding encoding)
{
    private const int ChunkOctets = 32 * 1024;

    private readonly byte[] _stored = new byte[Math.Min(end - start, ChunkOctets)];
    private TransferDecoder _decoder = new(encoding);
    private ReadOnlyMemory<byte> _octets;

    /// <summary>The number of encoded bytes that have been consumed.</summary>
    private long _done;

    /// <summary>The offset of the current chunk within the decoded data.</summary>
    private long _first;
    private int _length;

    /// <summary>False before the end of the part, and also if the message was deleted meanwhile.</summary>
    public bool IsAtEnd => start + _done == end;

    /// <summary>
    /// Decodes the whole part once, because a literal starts with its length, and with "~" if it has NULs.
    /// </summary>
    public async ValueTask<DecodedLayout> MeasureAsync(MessageText text)
    {
        // The end of a chunk may be left for the next one, so the distance is a little less than a whole chunk.
        var distance = Math.Max((end - start) / DecodedLayout.PointsMax, ChunkOctets / 2);
        List<DecodingPoint> points = [new(0, 0, _decoder.Clone())];
        var hasNul = false;
        while (await DecodeMoreAsync(text).ConfigureAwait(false))
        {
            hasNul |= _octets.Span.Contains((byte)0);
            if (!IsAtEnd && _done - points[^1].Encoded > distance)
            {
                points.Add(new(_done, _first + _length, _decoder.Clone()));
            }
        }

        return new(_first, hasNul, [.. points]);
    }

    /// <summary>Makes the next read decode from this point on.</summary>
    public void Seek(DecodingPoint point)
    {
        _done = point.Encoded;
        _first = point.Decoded;
        _length = 0;
        _decoder = point.Decoder.Clone();
    }

    /// <summary>Returns the next decoded bytes. The result is empty at the end or if the message was deleted.</summary>
    /// <param name="offset">The offset in the decoded data. It must not decrease between calls.</param>
    public async ValueTask<ReadOnlyMemory<byte>> ReadAsync(MessageText text, long offset)
    {
        while (offset >= _first + _length)
        {
            if (!await DecodeMoreAsync(text).ConfigureAwait(false))
            {
                return default;
            }
        }

        return _octets[(int)(offset - _first)..];
    }

    private async ValueTask<bool> DecodeMoreAsync(MessageText text)
    {
        _first += _length;
        _length = 0;
        var room = _stored.AsMemory(0, (int)Math.Min(end - start - _done, _stored.Length));
        if (room.IsEmpty)
        {
            return false;
        }

        var count = await text.ReadAsync(start + _done, room).ConfigureAwait(false);
        if (count <= 0)
        {
            return false;
        }

        _octets = _decoder.Decode(_stored, count, isLast: start + _done + count == end, out var consumed);
        _done += consumed;
        _length = _octets.Length;
        return true;
    }
}
