using MimeKit;
using MimeKit.Encodings;

namespace MailCluster.Frontend.Imap;

/// <summary>
/// A part without its transfer encoding (RFC 3516 §4.3), read from its beginning in pieces: a part may be as large as a
/// message.
/// </summary>
/// <param name="start">Where its text begins in the message.</param>
internal sealed class DecodedPart(long start, long end, ContentEncoding encoding)
{
    private readonly byte[] _stored = new byte[32 * 1024];
    private IMimeDecoder? _decoder;
    private byte[] _octets = [];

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
            hasNul |= _octets.AsSpan(0, _length).Contains((byte)0);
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

        return _octets.AsMemory((int)(offset - _first), _length - (int)(offset - _first));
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

        _done += count;
        _decoder ??= DecoderOf(encoding);
        var most = _decoder.EstimateOutputLength(count);
        _octets = _octets.Length < most ? new byte[most] : _octets;
        _length = _decoder.Decode(_stored, 0, count, _octets);
        return true;
    }

    private static IMimeDecoder DecoderOf(ContentEncoding encoding) => encoding switch
    {
        ContentEncoding.Base64 => new Base64Decoder(),
        ContentEncoding.QuotedPrintable => new QuotedPrintableDecoder(),
        ContentEncoding.UUEncode => new UUDecoder(),
        _ => new PassThroughDecoder(encoding),
    };
}
