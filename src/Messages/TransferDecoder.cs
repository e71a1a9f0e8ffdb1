using MailCluster.Shared.Mime;
using MimeKit;
using MimeKit.Encodings;

namespace MailCluster.Messages;

/// <summary>Removes the transfer encoding (RFC 2045 §6) from one text that arrives in pieces.</summary>
internal sealed class TransferDecoder(ContentEncoding encoding)
{
    /// <summary>Makes the decoder emit the last bytes of a text whose sender left the padding out.</summary>
    private static readonly byte[] Padding = [.. "=="u8];

    private IMimeDecoder _decoder = encoding switch
    {
        ContentEncoding.Base64 => new Base64Decoder(),
        ContentEncoding.UUEncode => new UUDecoder(),
        _ => new PassThroughDecoder(encoding),
    };

    private byte[] _output = [];

    public static byte[] DecodeAll(byte[] input, ContentEncoding encoding) =>
        new TransferDecoder(encoding).Decode(input, input.Length, isLast: true, out _).ToArray();

    /// <summary>Returns a decoder that continues from the same state.</summary>
    public TransferDecoder Clone() => new(encoding) { _decoder = _decoder.Clone() };

    /// <summary>Decodes the next piece. The result is valid until the next call.</summary>
    /// <param name="consumed">
    /// The number of input bytes used. The rest must be passed again with the next piece.
    /// </param>
    public ReadOnlyMemory<byte> Decode(byte[] input, int count, bool isLast, out int consumed)
    {
        var room = _decoder.EstimateOutputLength(count) + 3;
        _output = _output.Length < room ? new byte[room] : _output;
        if (encoding == ContentEncoding.QuotedPrintable)
        {
            return _output.AsMemory(0, QuotedPrintable.Decode(input.AsSpan(0, count), _output, isLast, out consumed));
        }

        consumed = count;
        var length = _decoder.Decode(input, 0, count, _output);
        if (isLast && encoding == ContentEncoding.Base64)
        {
            var last = new byte[_decoder.EstimateOutputLength(Padding.Length)];
            var more = _decoder.Decode(Padding, 0, Padding.Length, last);
            last.AsSpan(0, more).CopyTo(_output.AsSpan(length));
            length += more;
        }

        return _output.AsMemory(0, length);
    }
}
