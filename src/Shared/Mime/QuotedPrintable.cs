using System.Globalization;

namespace MailCluster.Shared.Mime;

/// <summary>
/// Decodes quoted-printable text (RFC 2045 §6.7). Unlike MimeKit's decoder, it deletes the white space that gateways
/// add at the end of a line (rule 3), also after the "=" of a soft line break. An invalid "=" is kept as text.
/// </summary>
internal static class QuotedPrintable
{
    /// <summary>Returns the number of bytes written, which is at most the length of the input.</summary>
    /// <param name="isLast">False if more input follows.</param>
    /// <param name="consumed">
    /// The number of input bytes that were decoded. The caller must pass the rest again with the next input.
    /// </param>
    public static int Decode(ReadOnlySpan<byte> input, Span<byte> output, bool isLast, out int consumed)
    {
        consumed = isLast ? input.Length : DecidedLength(input);
        var written = 0;
        for (var rest = input[..consumed]; !rest.IsEmpty;)
        {
            var length = rest.IndexOf((byte)'\n') + 1;
            var isWhole = length > 0 || isLast;
            var line = length > 0 ? rest[..length] : rest;
            rest = rest[line.Length..];
            var end = line[^(line.EndsWith("\r\n"u8) ? 2 : length > 0 ? 1 : 0)..];
            line = isWhole ? line[..^end.Length].TrimEnd(" \t"u8) : line;
            var isSoft = isWhole && line.EndsWith("="u8);
            written += Unescape(isSoft ? line[..^1] : line, output[written..]);
            if (!isSoft)
            {
                end.CopyTo(output[written..]);
                written += end.Length;
            }
        }

        return written;
    }

    private static int DecidedLength(ReadOnlySpan<byte> input)
    {
        var text = input.TrimEnd(" \t\r"u8);
        var length = text switch
        {
            [.., (byte)'='] => text.Length - 1,
            [.., (byte)'=', not (byte)'\n'] => text.Length - 2,
            _ => text.Length,
        };

        // White space that fills a whole buffer is not padding.
        return length > 0 ? length : input.Length;
    }

    private static int Unescape(ReadOnlySpan<byte> line, Span<byte> output)
    {
        var written = 0;
        while (line.IndexOf((byte)'=') is >= 0 and var at)
        {
            line[..(at + 1)].CopyTo(output[written..]);
            written += at + 1;
            line = line[(at + 1)..];
            if (line is [var high, var low, ..] && char.IsAsciiHexDigit((char)high) && char.IsAsciiHexDigit((char)low))
            {
                output[written - 1] = byte.Parse(line[..2], NumberStyles.HexNumber, CultureInfo.InvariantCulture);
                line = line[2..];
            }
        }

        line.CopyTo(output[written..]);
        return written + line.Length;
    }
}
