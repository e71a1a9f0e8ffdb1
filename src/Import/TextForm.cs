namespace MailCluster.Import;

/// <summary>The byte order mark and line endings of a saved text file.</summary>
/// <param name="MarkOctets">The length of the byte order mark, which is not part of the text.</param>
/// <param name="EndsLinesInCr">True if lines end in CR alone, as in Mac OS before 2001.</param>
internal readonly record struct TextForm(int MarkOctets, bool EndsLinesInCr)
{
    private static ReadOnlySpan<byte> Utf8Mark => [0xEF, 0xBB, 0xBF];

    /// <exception cref="SourceFault">The text is in UTF-16 or UTF-32.</exception>
    public static TextForm Of(ReadOnlySpan<byte> beginning) =>
        beginning is [0xFE, 0xFF, ..] or [0xFF, 0xFE, ..] or [0, > 0, 0, > 0, ..] or [> 0, 0, > 0, 0, ..]
            ? throw new SourceFault("The file is in UTF-16: convert it to UTF-8 or its original encoding (iconv -f UTF-16 -t UTF-8).")
            : new(
                beginning.StartsWith(Utf8Mark) ? Utf8Mark.Length : 0,
                beginning.Contains((byte)'\r') && !beginning.Contains((byte)'\n'));

    /// <summary>Removes a byte order mark from a line. Concatenated files have one at the start of each part.</summary>
    public static ReadOnlySpan<byte> WithoutMark(ReadOnlySpan<byte> line) =>
        line.StartsWith(Utf8Mark) ? line[Utf8Mark.Length..] : line;
}
