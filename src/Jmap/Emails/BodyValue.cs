using System.Text;
using System.Text.Unicode;
using MailCluster.Messages;
using MailCluster.Messages.Stored;
using MailCluster.Shared.Text;

namespace MailCluster.Jmap.Emails;

/// <summary>An EmailBodyValue (RFC 8621 §4.1.4): the decoded text of a part.</summary>
internal sealed record BodyValue(string Value, bool IsEncodingProblem, bool IsTruncated)
{
    /// <summary>A longer part is always truncated, because decoding takes several times its size (I8).</summary>
    private const int StoredOctetsMax = 16 << 20;

    /// <summary>One byte of UTF-8 takes up to 12 as quoted-printable UTF-32, and more with the line breaks.</summary>
    private const int StoredPerOctet = 16;

    public static bool IsText(OutlinePart part) => part.Type.StartsWith("text/", StringComparison.Ordinal);

    /// <summary>Returns the offset up to which the message must be read.</summary>
    /// <param name="octetsMax">The limit of the value in UTF-8, or 0 for none.</param>
    public static long EndOf(OutlinePart part, long octetsMax) => Math.Min(
        part.End, part.Text + Math.Min(octetsMax == 0 ? long.MaxValue : (octetsMax + 256) * StoredPerOctet,
            StoredOctetsMax));

    /// <param name="octetsMax">The limit of the value in UTF-8, or 0 for none.</param>
    public static async ValueTask<BodyValue> ReadAsync(EmailContent content, OutlinePart part, long octetsMax)
    {
        var stored = await content.Text.ReadRangeAsync(part.Text, EndOf(part, octetsMax));
        var (isWhole, isHtml) = (stored.Length == part.End - part.Text, part.Type == "text/html");
        var bytes = OutlineReader.EncodingOf(part) is { } encoding
            ? new TransferDecoder(encoding).Decode(stored, stored.Length, isWhole, out _) : stored;
        var text = MailText.Decode(
            bytes.Span, part.Charset,
            () => (isHtml ? CharsetHints.OfBeginning(bytes.Span) : null) ?? content.Outline!.Charset)
            .Replace("\r\n", "\n", StringComparison.Ordinal);
        var length = text.Length;
        if (octetsMax > 0 && Encoding.UTF8.GetByteCount(text) > octetsMax)
        {
            _ = Utf8.FromUtf16(text, new byte[octetsMax], out length, out _);
        }

        var isTruncated = !isWhole || length < text.Length;
        if (isTruncated && isHtml && text.AsSpan(0, length).LastIndexOfAny('<', '>') is >= 0 and var at
            && text[at] == '<')
        {
            length = at;
        }

        return new(
            text[..length], part.Encoding.Length == 0 || !IsValid(bytes.Span, part.Charset, isWhole), isTruncated);
    }

    public JsonObject ToJson() =>
        new() { ["value"] = Value, ["isEncodingProblem"] = IsEncodingProblem, ["isTruncated"] = IsTruncated };

    /// <summary>Well-formed UTF-8 is decoded as such under any known label.</summary>
    private static bool IsValid(ReadOnlySpan<byte> bytes, string charset, bool isWhole)
    {
        try
        {
            if (!Utf8.IsValid(bytes) && MailCharset.DecodeByTable([], charset) is null)
            {
                var decoder = (MailCharset.Find(charset) ?? Encoding.UTF8).GetDecoder();
                decoder.Fallback = DecoderFallback.ExceptionFallback;
                _ = decoder.GetCharCount(bytes, flush: isWhole);
            }

            return HeaderReader.IsKnownCharset(charset);
        }
        catch (DecoderFallbackException)
        {
            return false;
        }
    }
}
