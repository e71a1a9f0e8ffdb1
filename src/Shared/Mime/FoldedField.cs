namespace MailCluster.Shared.Mime;

/// <summary>
/// Measures folded header fields, which continue on lines that begin with white space (RFC 5322 §2.2.3).
/// </summary>
public static class FoldedField
{
    /// <summary>
    /// Returns the length in bytes of the first field, including its line endings. A bare LF or the end of the input
    /// also ends a line.
    /// </summary>
    public static int Length(ReadOnlySpan<byte> header)
    {
        var length = 0;
        do
        {
            var lineFeed = header[length..].IndexOf((byte)'\n');
            length = lineFeed < 0 ? header.Length : length + lineFeed + 1;
        }
        while (header[length..] is [(byte)' ' or (byte)'\t', ..]);

        return length;
    }
}
