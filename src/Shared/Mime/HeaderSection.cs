namespace MailCluster.Shared.Mime;

/// <summary>
/// Finds the header of a stored message and splits it into fields. The header ends at the first empty line
/// (RFC 5322 §2.1), even if some of its lines are not fields. <see cref="HeaderScanner"/> is stricter, because it
/// decides where to repair a message in transit.
/// </summary>
internal static class HeaderSection
{
    /// <summary>The first field of a header begins within this many bytes.</summary>
    public const int LeadMax = 8 * 1024;

    public static ReadOnlySpan<byte> WithoutByteOrderMark(ReadOnlySpan<byte> text) =>
        text is [0xEF, 0xBB, 0xBF, ..] ? text[3..] : text;

    /// <summary>
    /// Returns the offset of the first field, after a byte order mark or stray lines. Returns -1 if the message is only
    /// text: it neither begins with a field nor has one of the usual fields before its first empty line.
    /// </summary>
    public static int FirstField(ReadOnlySpan<byte> message)
    {
        message = message[..Math.Min(message.Length, LeadMax)];
        var start = message.Length - WithoutByteOrderMark(message).Length;
        if (IsEmptyLine(message[start..]) || !NameOf(message[start..]).IsEmpty)
        {
            return start;
        }

        for (int at = start, first = -1; at < message.Length && !IsEmptyLine(message[at..]);)
        {
            var name = NameOf(message[at..]);
            first = first < 0 && !name.IsEmpty ? at : first;
            if (HeaderFindings.Which(name) != KnownFields.None)
            {
                return first;
            }

            at = message[at..].IndexOf((byte)'\n') is >= 0 and var end ? at + end + 1 : message.Length;
        }

        return -1;
    }

    /// <summary>Returns the length of the header with its empty line, or -1 if that line has not come yet.</summary>
    /// <param name="searched">The length of the text at the previous call, which is not searched again.</param>
    public static int Length(ReadOnlySpan<byte> message, int searched = 0)
    {
        for (var at = Math.Max(searched - 2, 0); at < message.Length;)
        {
            if ((at == 0 || message[at - 1] == '\n') && IsEmptyLine(message[at..]))
            {
                return at + (message[at] == '\r' ? 2 : 1);
            }

            at = message[at..].IndexOf((byte)'\n') is >= 0 and var end ? at + end + 1 : message.Length;
        }

        return -1;
    }

    /// <summary>
    /// Returns the length of the next field or stray line with its folded lines, or 0 at the end of the header.
    /// </summary>
    public static int FieldLength(ReadOnlySpan<byte> rest) => IsEmptyLine(rest) ? 0 : FoldedField.Length(rest);

    /// <summary>Like <see cref="NameOf"/>, but also returns a name with characters that RFC 5322 forbids.</summary>
    public static ReadOnlySpan<byte> RawNameOf(ReadOnlySpan<byte> field) =>
        field[..Math.Max(field.IndexOf((byte)':'), 0)].TrimEnd(" \t"u8);

    /// <summary>Returns the name of the field that begins here; empty if the line is not a field.</summary>
    /// <remarks>The obsolete white space before the colon is accepted (RFC 5322 §4.5).</remarks>
    public static ReadOnlySpan<byte> NameOf(ReadOnlySpan<byte> line) =>
        line.IndexOfAnyExcept(Wire.AsciiSets.FieldName) is > 0 and var length
            && line[length..].TrimStart(" \t"u8).StartsWith(":"u8) ? line[..length] : [];

    private static bool IsEmptyLine(ReadOnlySpan<byte> text) => text.StartsWith("\r\n"u8) || text.StartsWith("\n"u8);
}
