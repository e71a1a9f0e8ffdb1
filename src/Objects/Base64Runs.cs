using System.Buffers;
using System.Buffers.Binary;
using System.Buffers.Text;

namespace MailCluster.Objects;

/// <summary>
/// Decodes runs of base64 lines before compression. It takes only lines of equal length that have no padding and end
/// in CRLF. Such lines have exactly one encoding, so they are restored byte for byte without a MIME parser.
/// </summary>
/// <remarks>
/// Each record holds the number of literal bytes, the line length, the number of lines, the literal bytes and the
/// decoded lines. This is a stored format.
/// </remarks>
internal static class Base64Runs
{
    private const int Header = 12, WidthMin = 32, LinesMin = 4;

    private static readonly SearchValues<byte> Alphabet =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"u8);

    /// <summary>Returns the largest folded size. Each run saves more than its record header takes.</summary>
    public static int FoldedMax(int octets) => octets + Header;

    public static int Fold(ReadOnlySpan<byte> text, Span<byte> folded)
    {
        int literal = 0, at = 0, written = 0;
        while (at < text.Length)
        {
            var width = text[at..].IndexOf("\r\n"u8);
            if (width < 0)
            {
                break;
            }

            var lines = width >= WidthMin && width % 4 == 0 ? CountLines(text[at..], width) : 0;
            if (lines >= LinesMin)
            {
                written += Write(text[literal..at], text[at..], width, lines, folded[written..]);
                literal = at + (lines * (width + 2));
            }

            at += Math.Max(lines, 1) * (width + 2);
        }

        return written + Write(text[literal..], default, 0, 0, folded[written..]);
    }

    public static int Unfold(ReadOnlySpan<byte> folded, Span<byte> text)
    {
        var written = 0;
        while (!folded.IsEmpty)
        {
            var literal = BinaryPrimitives.ReadInt32LittleEndian(folded);
            var width = BinaryPrimitives.ReadInt32LittleEndian(folded[4..]);
            var lines = BinaryPrimitives.ReadInt32LittleEndian(folded[8..]);
            folded.Slice(Header, literal).CopyTo(text[written..]);
            written += literal;
            folded = folded[(Header + literal)..];
            for (var octets = width / 4 * 3; lines > 0; lines--)
            {
                Base64.EncodeToUtf8(folded[..octets], text[written..], out _, out _);
                "\r\n"u8.CopyTo(text[(written + width)..]);
                written += width + 2;
                folded = folded[octets..];
            }
        }

        return written;
    }

    private static int CountLines(ReadOnlySpan<byte> text, int width)
    {
        var lines = 0;
        while (text.IndexOfAnyExcept(Alphabet) == width && text[width..].StartsWith("\r\n"u8))
        {
            text = text[(width + 2)..];
            lines++;
        }

        return lines;
    }

    private static int Write(ReadOnlySpan<byte> literal, ReadOnlySpan<byte> run, int width, int lines, Span<byte> to)
    {
        BinaryPrimitives.WriteInt32LittleEndian(to, literal.Length);
        BinaryPrimitives.WriteInt32LittleEndian(to[4..], width);
        BinaryPrimitives.WriteInt32LittleEndian(to[8..], lines);
        literal.CopyTo(to[Header..]);
        var written = Header + literal.Length;
        for (var line = 0; line < lines; line++)
        {
            Base64.DecodeFromUtf8(run.Slice(line * (width + 2), width), to[written..], out _, out var octets);
            written += octets;
        }

        return written;
    }
}
