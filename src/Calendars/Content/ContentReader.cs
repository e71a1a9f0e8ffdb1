using System.Buffers;
using System.Text;

namespace MailCluster.Calendars.Content;

/// <summary>
/// Splits iCalendar or vCard data into components. It accepts any bytes and any line ends. Syntax errors stay in the
/// component in which they occur (<see cref="Component.FindProblem"/>), so an import can skip just that one.
/// </summary>
internal static class ContentReader
{
    /// <summary>VCALENDAR, VEVENT, VALARM and VLOCATION are four levels.</summary>
    public const int MaxDepth = 8;

    /// <summary>Returns the outermost components. Text outside of them is dropped.</summary>
    public static List<Component> Parse(ReadOnlyMemory<byte> data) => Parse(data, out _);

    public static List<Component> Parse(ReadOnlyMemory<byte> data, out bool hasStrayText)
    {
        var (roots, open) = (new List<Component>(1), new List<Component>(4));
        hasStrayText = false;
        for (var at = 0; at < data.Length;)
        {
            var line = ReadLine(data, ref at);
            if (line.Name == "BEGIN" && open.Count < MaxDepth)
            {
                // No component contains one of its own kind, so the earlier one lacks its END.
                var component = new Component(line);
                CloseFrom(open, IndexOf(open, component.Name));
                if (open.Count == 0)
                {
                    roots.Add(component);
                }
                else
                {
                    open[^1].Add(component);
                }

                open.Add(component);
            }
            else if (line.Name == "END" && IndexOf(open, line.Value.Trim()) is >= 0 and var index)
            {
                open[index].Close(line);
                CloseFrom(open, index);
            }
            else if (open.Count > 0)
            {
                open[^1].Read(line);
            }
            else
            {
                hasStrayText |= !string.IsNullOrWhiteSpace(line.ToString());
            }
        }

        return roots;
    }

    private static int IndexOf(List<Component> open, string name) =>
        open.FindLastIndex(component => component.Name.Equals(name, StringComparison.OrdinalIgnoreCase));

    private static void CloseFrom(List<Component> open, int index)
    {
        if (index >= 0)
        {
            open.RemoveRange(index, open.Count - index);
        }
    }

    private static ContentLine ReadLine(ReadOnlyMemory<byte> data, ref int at)
    {
        var text = data.Span;
        var start = at;
        if (text[at..].StartsWith(Encoding.UTF8.Preamble))
        {
            at += Encoding.UTF8.Preamble.Length;
        }

        SkipLineEnds(text, ref at);
        var first = data[at..EndOfLine(text, at)];
        at += first.Length;
        var (last, quotedPrintable) = (first, (bool?)null);
        ArrayBufferWriter<byte>? unfolded = null;
        while (true)
        {
            var end = at;
            SkipLineEnds(text, ref at);

            // vCard 2.1 continues a quoted-printable value after "=" without a leading space.
            var soft = last.Span.EndsWith((byte)'=') && IsOneLineEnd(text[end..at])
                && !text[at..].StartsWith("END:VCARD"u8) && (quotedPrintable ??= IsQuotedPrintable(first.Span));
            if (at == text.Length || !(soft || text[at] is (byte)' ' or (byte)'\t'))
            {
                unfolded?.Write(last.Span);
                return new(data[start..at], unfolded?.WrittenMemory ?? first);
            }

            unfolded ??= new((first.Length * 2) + 1);
            unfolded.Write(soft ? last.Span[..^1] : last.Span);
            at += soft ? 0 : 1;
            last = data[at..EndOfLine(text, at)];
            at += last.Length;
        }
    }

    private static bool IsOneLineEnd(ReadOnlySpan<byte> ends) =>
        ends.Length <= 1 || ends.SequenceEqual("\r\n"u8) || ends.SequenceEqual("\r\r\n"u8);

    private static bool IsQuotedPrintable(ReadOnlySpan<byte> line) => line.IndexOf((byte)':') is > 0 and var colon
        && Encoding.Latin1.GetString(line[..colon]).Contains("QUOTED-PRINTABLE", StringComparison.OrdinalIgnoreCase);

    private static int EndOfLine(ReadOnlySpan<byte> text, int at) =>
        text[at..].IndexOfAny((byte)'\r', (byte)'\n') is >= 0 and var length ? at + length : text.Length;

    private static void SkipLineEnds(ReadOnlySpan<byte> text, ref int at)
    {
        while (at < text.Length && text[at] is (byte)'\r' or (byte)'\n')
        {
            at++;
        }
    }
}
