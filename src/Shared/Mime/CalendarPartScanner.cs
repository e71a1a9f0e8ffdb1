using System.Runtime.CompilerServices;
using System.Text;

namespace MailCluster.Shared.Mime;

/// <summary>
/// Looks for "Content-Type: text/calendar" in a message while it arrives, without parsing or allocating. Other mail
/// therefore never reaches the calendar code.
/// </summary>
internal struct CalendarPartScanner
{
    private const int TailLength = 48;

    private Tail _tail;

    public bool IsFound { get; private set; }

    public void Add(ReadOnlySpan<byte> bytes)
    {
        // The field may begin in the previous input.
        Span<byte> joined = stackalloc byte[2 * TailLength];
        var first = bytes[..Math.Min(bytes.Length, TailLength)];
        ((ReadOnlySpan<byte>)_tail).CopyTo(joined);
        first.CopyTo(joined[TailLength..]);
        joined = joined[..(TailLength + first.Length)];
        IsFound = IsFound || HasField(joined) || HasField(bytes);
        (bytes.Length > TailLength ? bytes : joined)[^TailLength..].CopyTo(_tail);
    }

    private static bool HasField(ReadOnlySpan<byte> text) => HasField(text, "alendar"u8) || HasField(text, "ALENDAR"u8);

    private static bool HasField(ReadOnlySpan<byte> text, ReadOnlySpan<byte> end)
    {
        while (text.IndexOf(end) is >= 0 and var at)
        {
            if (EndsWith(text[..at], "text/c"u8)
                && EndsWith(text[..(at - "text/c".Length)].TrimEnd(" \t\r\n"u8), "content-type:"u8))
            {
                return true;
            }

            text = text[(at + end.Length)..];
        }

        return false;
    }

    private static bool EndsWith(ReadOnlySpan<byte> text, ReadOnlySpan<byte> end) =>
        text.Length >= end.Length && Ascii.EqualsIgnoreCase(text[^end.Length..], end);

    [InlineArray(TailLength)]
    private struct Tail
    {
        private byte _first;
    }
}
