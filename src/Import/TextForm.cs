namespace MailCluster.Frontend.Import;

/// <summary>How a program saved a text, as far as a message has to know.</summary>
/// <param name="MarkOctets">Of a byte-order mark in front of it, which is no part of the text.</param>
/// <param name="EndsLinesInCr">As Mac OS did before 2001: no LF at all.</param>
internal readonly record struct TextForm(int MarkOctets, bool EndsLinesInCr)
{
    private static ReadOnlySpan<byte> Utf8Mark => [0xEF, 0xBB, 0xBF];

    /// <exception cref="SourceFault">It has two octets or four for each character.</exception>
    public static TextForm Of(ReadOnlySpan<byte> beginning) =>
        beginning is [0xFE, 0xFF, ..] or [0xFF, 0xFE, ..] or [0, > 0, 0, > 0, ..] or [> 0, 0, > 0, 0, ..]
            ? throw new SourceFault("The file is in UTF-16: convert it to UTF-8 or its original encoding (iconv -f UTF-16 -t UTF-8).")
            : new(
                beginning.StartsWith(Utf8Mark) ? Utf8Mark.Length : 0,
                beginning.Contains((byte)'\r') && !beginning.Contains((byte)'\n'));

    /// <summary>Files that were put together have a mark in front of each.</summary>
    public static ReadOnlySpan<byte> WithoutMark(ReadOnlySpan<byte> line) =>
        line.StartsWith(Utf8Mark) ? line[Utf8Mark.Length..] : line;
}
