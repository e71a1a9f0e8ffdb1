using MimeKit;

namespace MailCluster.Frontend.Imap;

/// <summary>
/// A part without its transfer encoding (RFC 3516 §4.3), read from its beginning in pieces: a part may be as large as a
/// message.
/// </summary>
/// <param name="start">Where its text begins in the message.</param>
internal sealed class DecodedPart(long start, long end, ContentEncoding encoding)
{
    private readonly byte[] _stored = new byte[Math.Min(end - start, 32 * 1024)];
    private TransferDecoder? _decoder;
    private ReadOnlyMemory<byte> _octets;

    /// <summary>Stored octets that were read of it.</summary>
    private long _done;

    /// <summary>Where the decoded piece that is at hand begins and ends, counted in decoded octets.</summary>
    private long _first;
    private int _length;

    /// <summary>Reads all of it: a literal begins with its length, and with "~" when there is a NUL in it.</summary>
    public async ValueTask<(long Length, bool HasNul)> MeasureAsync(MessageText text)
    {
        var hasNul = false;
        while (await DecodeMoreAsync(text).ConfigureAwait(false))
        {
            hasNul |= _octets.Span.Contains((byte)0);
        }

        var length = _first;
        (_done, _first, _length, _decoder) = (0, 0, 0, null);
        return (length, hasNul);
    }

    /// <summary>Some octets from here on; none: it has ended, or the message is gone.</summary>
    /// <param name="offset">Decoded octets before them; never less than the last time.</param>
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
        var count = room.IsEmpty ? 0 : await text.ReadAsync(start + _done, room).ConfigureAwait(false);
        if (count <= 0)
        {
            return false;
        }

        _decoder ??= new(encoding);
        _octets = _decoder.Decode(_stored, count, isLast: start + _done + count == end, out var consumed);
        (_done, _length) = (_done + consumed, _octets.Length);
        return true;
    }
}
