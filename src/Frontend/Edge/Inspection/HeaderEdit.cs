using System.Collections.Immutable;
using System.Text;

namespace MailCluster.Frontend.Edge.Inspection;

/// <summary>The changes that an inspector makes to a message's header.</summary>
internal sealed class HeaderEdit(ImmutableArray<HeaderField> fields, ImmutableArray<HeaderChange> changes)
{
    /// <summary>True if the edit adds non-ASCII text to the header (RFC 6532).</summary>
    public bool AddsUtf8 =>
        fields.Any(added => !Ascii.IsValid(added.Value))
        || changes.Any(change => change.Value is { } value && !Ascii.IsValid(value));

    /// <param name="head">The editable start of the message, beginning at its first header field.</param>
    /// <param name="isWhole">True if this is the entire message.</param>
    /// <returns>The edited bytes, or null if a field to change may extend beyond them.</returns>
    public byte[]? Apply(ReadOnlySpan<byte> head, bool isWhole)
    {
        var open = new Dictionary<(string Name, int Occurrence), HeaderChange>(changes.Length);
        foreach (var change in changes)
        {
            open[(Folded(change.Name), change.Occurrence)] = change;
        }

        var header = new List<byte>(head.Length);
        var at = 0;
        var counts = changes.Select(change => Folded(change.Name)).Distinct().ToDictionary(name => name, _ => 0);
        while (open.Count > 0 && !IsEnd(head[at..]))
        {
            var length = FieldLength(head[at..], isWhole);
            if (length < 0)
            {
                return null;
            }

            var field = head.Slice(at, length);
            at += length;
            var name = Folded(NameOf(field));
            if (counts.TryGetValue(name, out var count))
            {
                counts[name] = ++count;
            }

            if (open.Remove((name, count), out var change))
            {
                Write(header, change.Name, change.Value);
            }
            else
            {
                header.AddRange(field);
            }
        }

        var before = new List<byte>();
        foreach (var field in fields)
        {
            Write(before, field.Name, field.Value);
        }

        // A change to a field that does not exist adds the field.
        foreach (var change in changes.Where(change => open.Remove((Folded(change.Name), change.Occurrence))))
        {
            Write(before, change.Name, change.Value);
        }

        return [.. before, .. header, .. head[at..]];
    }

    /// <summary>True at the empty line that ends the header. Some clients use a bare LF instead of CRLF.</summary>
    private static bool IsEnd(ReadOnlySpan<byte> rest) =>
        rest.IsEmpty || rest.StartsWith("\r\n"u8) || rest.StartsWith("\n"u8);

    /// <summary>
    /// Returns a field's length with its folded lines and final line end, or -1 if it may be incomplete.
    /// </summary>
    private static int FieldLength(ReadOnlySpan<byte> rest, bool isWhole)
    {
        var length = 0;
        do
        {
            var end = rest[length..].IndexOf((byte)'\n');
            if (end < 0 || length + end + 1 == rest.Length)
            {
                // Only the next line shows whether the field continues.
                return isWhole ? rest.Length : -1;
            }

            length += end + 1;
        }
        while (rest[length] is (byte)' ' or (byte)'\t');
        return length;
    }

    private static string NameOf(ReadOnlySpan<byte> field)
    {
        var colon = field.IndexOf((byte)':');
        return colon < 0 ? "" : Encoding.Latin1.GetString(field[..colon].TrimEnd(" \t"u8));
    }

    private static string Folded(string name) => name.ToUpperInvariant();

    /// <summary>
    /// Writes a field. Continuation lines are indented and empty ones dropped, so that a value cannot inject another
    /// field or end the header.
    /// </summary>
    private static void Write(List<byte> header, string name, string? value)
    {
        if (value is null)
        {
            return;
        }

        var text = new StringBuilder(name).Append(':');
        var isFirst = true;
        foreach (var line in value.Replace("\0", "", StringComparison.Ordinal).Split('\n', '\r'))
        {
            if (!isFirst && string.IsNullOrWhiteSpace(line))
            {
                continue;
            }

            text.Append(isFirst ? "" : "\r\n").Append(line is [' ' or '\t', ..] ? "" : " ").Append(line);
            isFirst = false;
        }

        header.AddRange(Encoding.UTF8.GetBytes(text.Append("\r\n").ToString()));
    }
}
