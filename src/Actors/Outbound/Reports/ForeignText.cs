using System.Text;

namespace MailCluster.Actors.Outbound.Reports;

/// <summary>What strangers wrote (replies, addresses, subjects), so that it is text wherever it is put.</summary>
internal static class ForeignText
{
    /// <summary>Longest text: with a field's name it fits on a line of 998 octets (RFC 5322 §2.1.1).</summary>
    public const int OctetsMax = 900;

    /// <summary>
    /// One line: control characters, ends of lines in any script and marks that turn the direction of text are spaces.
    /// What is longer is cut.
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

    /// <summary>As <see cref="OneLine"/>, with "?" for what is not US-ASCII.</summary>
    public static string OneAsciiLine(string text) =>
        string.Concat(OneLine(text).EnumerateRunes().Select(x => x.IsAscii ? (char)x.Value : '?'));

    /// <summary>Joiners stay, for words of some languages are others without them.</summary>
    private static bool IsHarmless(Rune rune) => !Rune.IsControl(rune) && rune.Value is not (
        0x061C or 0x200E or 0x200F or (>= 0x2028 and <= 0x202E) or (>= 0x2066 and <= 0x2069) or 0xFEFF);
}
