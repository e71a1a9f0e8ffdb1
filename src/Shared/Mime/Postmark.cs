using MailCluster.Shared.Wire;

namespace MailCluster.Shared.Mime;

/// <summary>
/// Recognizes the line that precedes a message in an mbox file (RFC 4155), such as "From root Mon Nov 14 23:42 UTC
/// 2016". Cron and old mailers send it with the message, sometimes quoted as ">From".
/// </summary>
internal static class Postmark
{
    private const string Months = "JanFebMarAprMayJunJulAugSepOctNovDec";

    /// <param name="word">The first word of the line.</param>
    public static bool IsBegin(ReadOnlySpan<byte> word) => word.TrimStart((byte)'>').SequenceEqual("From"u8);

    /// <summary>
    /// Whether the line contains a month, a time and a year. This distinguishes it from a sentence that begins with
    /// "From".
    /// </summary>
    public static bool HasDate(ReadOnlySpan<byte> line)
    {
        var (hasMonth, hasTime, hasYear) = (false, false, false);
        foreach (var range in line.SplitAny(" \t\r"u8))
        {
            var word = line[range];
            hasMonth |= word.Length == 3 && IsMonth(word);
            hasTime |= word.Length is >= 4 and <= 8 && word[^3] == (byte)':'
                && word.IndexOfAnyExceptInRange((byte)'0', (byte)':') < 0;
            hasYear |= word.Length == 4 && AsciiSets.IsAll(word, AsciiSets.Digits);
        }

        return hasMonth && hasTime && hasYear;
    }

    private static bool IsMonth(ReadOnlySpan<byte> word)
    {
        for (var at = 0; at < Months.Length; at += 3)
        {
            if (word[0] == Months[at] && word[1] == Months[at + 1] && word[2] == Months[at + 2])
            {
                return true;
            }
        }

        return false;
    }
}
