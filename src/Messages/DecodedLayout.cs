using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Messages;

/// <summary>Identifies the encoded bytes of a part.</summary>
/// <param name="Conversion">The reasons for a <see cref="Surrogate"/>, in which the offsets differ.</param>
internal readonly record struct DecodedPartKey(
    BodyId Body, MessageTraits Conversion, long Start, long End, MimeKit.ContentEncoding Encoding);

/// <summary>A position in a part from which decoding can continue.</summary>
/// <param name="Encoded">The number of encoded bytes before it.</param>
/// <param name="Decoded">The number of decoded bytes before it.</param>
/// <param name="Decoder">The decoder's state there. It is shared, so only its clones may decode.</param>
internal readonly record struct DecodingPoint(long Encoded, long Decoded, TransferDecoder Decoder);

/// <summary>The result of decoding a part once. With it, any piece can be decoded without the bytes before.</summary>
/// <param name="Length">The number of decoded bytes.</param>
/// <param name="Points">They ascend, and the first is at the start of the part.</param>
internal sealed record DecodedLayout(long Length, bool HasNul, DecodingPoint[] Points)
{
    /// <summary>A point takes about 100 bytes. In a part above 32 MiB, they lie further apart.</summary>
    public const int PointsMax = 1024;

    /// <summary>Returns the last point that is not after this offset in the decoded data.</summary>
    public DecodingPoint PointBefore(long offset) => Array.FindLast(Points, point => point.Decoded <= offset);

    /// <summary>Returns how many encoded bytes give the decoded data up to this offset, or null for all.</summary>
    public long? EncodedUpTo(long offset)
    {
        var index = Array.FindIndex(Points, point => point.Decoded >= offset);
        return index < 0 ? null : Points[index].Encoded;
    }
}
