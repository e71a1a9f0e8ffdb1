using System.Text;

namespace MailCluster.Shared.Sieve;

/// <summary>
/// Sieve compares the bytes of UTF-8 (RFC 5228 §2.7.1). The interpreter therefore works on raw text: a string with one
/// character for each byte. Its results are ordinary strings.
/// </summary>
internal static class RawText
{
    private const int QuotedLengthMax = 80;

    public static string From(string text) =>
        Ascii.IsValid(text) ? text : Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(text));

    public static string ToText(string raw) =>
        Ascii.IsValid(raw) ? raw : Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(raw));

    public static string Upper(string raw) => Shift(raw, 'a', 'z', 'A' - 'a');

    public static string Lower(string raw) => Shift(raw, 'A', 'Z', 'a' - 'A');

    /// <summary>Shortens the text without splitting a character.</summary>
    public static string Truncate(string raw, int length)
    {
        if (raw.Length <= length)
        {
            return raw;
        }

        while (length > 0 && IsContinuation(raw[length]))
        {
            length--;
        }

        return raw[..length];
    }

    /// <summary>Returns the first characters, as far as they fit into a variable.</summary>
    public static string First(string raw, long characters)
    {
        raw = Truncate(raw, SieveLimits.VariableBytes);
        var length = 0;
        while (length < raw.Length && (IsContinuation(raw[length]) || characters-- > 0))
        {
            length++;
        }

        return raw[..length];
    }

    public static bool IsContinuation(char octet) => (octet & 0xC0) == 0x80;

    /// <summary>Returns the text with a space for each run of control characters, such as a line break.</summary>
    public static string ToLine(string raw)
    {
        var line = new StringBuilder(raw.Length);
        var followsControl = false;
        foreach (var letter in ToText(raw))
        {
            if (!char.IsControl(letter) || !followsControl)
            {
                line.Append(char.IsControl(letter) ? ' ' : letter);
            }

            followsControl = char.IsControl(letter);
        }

        return line.ToString().Trim(' ');
    }

    /// <summary>Quotes a part of a script for an error message.</summary>
    public static string Quote(string raw) =>
        $"\"{ToLine(Truncate(raw, QuotedLengthMax))}{(raw.Length > QuotedLengthMax ? "..." : "")}\"";

    private static string Shift(string raw, char first, char last, int distance) =>
        !raw.AsSpan().ContainsAnyInRange(first, last) ? raw : string.Create(
            raw.Length, (raw, first, last, distance), static (shifted, state) =>
            {
                for (var at = 0; at < shifted.Length; at++)
                {
                    var octet = state.raw[at];
                    shifted[at] = char.IsBetween(octet, state.first, state.last)
                        ? (char)(octet + state.distance) : octet;
                }
            });
}
