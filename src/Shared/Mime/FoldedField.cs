namespace MailCluster.Shared.Mime;

/// <summary>A header field goes on over the lines that begin with white space (RFC 5322 §2.2.3).</summary>
public static class FoldedField
{
    /// <summary>Octets of the first field with its line ends; a bare LF ends a line, as the last octet does.</summary>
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
