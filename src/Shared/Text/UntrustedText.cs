using System.Text;

namespace MailCluster.Shared.Text;

/// <summary>
/// Sanitizes untrusted text, such as remote replies, addresses and subjects, so that it is safe in headers and message
/// bodies.
/// </summary>
internal static class UntrustedText
{
    /// <summary>
    /// The maximum size in bytes, chosen so that the text and a field name fit in a line of 998 (RFC 5322 §2.1.1).
    /// </summary>
    public const int OctetsMax = 900;

    /// <summary>
    /// Returns the text as one line, truncated to the limit. Control characters, Unicode line separators and
    /// bidirectional marks become spaces.
    /// </summary>
    public static string OneLine(string text, int octetsMax = OctetsMax)
    {
        var line = new StringBuilder(Math.Min(text.Length, octetsMax));
        var octets = 0;
        foreach (var rune in text.EnumerateRunes())
        {
            octets += rune.Utf8SequenceLength;
            if (octets > octetsMax)
            {
                break;
            }

            line.Append(IsHarmless(rune) ? rune.ToString() : " ");
        }

        return line.ToString();
    }

    /// <summary>Works like <see cref="OneLine"/>, and also replaces non-ASCII characters with "?".</summary>
    public static string OneAsciiLine(string text) =>
        string.Concat(OneLine(text).EnumerateRunes().Select(x => x.IsAscii ? (char)x.Value : '?'));

    /// <summary>Zero-width joiners are allowed, because they change the meaning of words in some languages.</summary>
    private static bool IsHarmless(Rune rune) => !Rune.IsControl(rune) && rune.Value is not (
        0x061C or 0x200E or 0x200F or (>= 0x2028 and <= 0x202E) or (>= 0x2066 and <= 0x2069) or 0xFEFF);
}
