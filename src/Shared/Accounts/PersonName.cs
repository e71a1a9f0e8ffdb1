using System.Text;

namespace MailCluster.Shared.Accounts;

/// <summary>The rule for a user's full name: one line of text that XML and header fields can carry.</summary>
internal static class PersonName
{
    /// <summary>In Unicode characters.</summary>
    public const int LengthMax = 200;

    /// <summary>Returns whether <see cref="Clean"/> would keep all of the text except extra spaces.</summary>
    public static bool IsValid(string text) =>
        text.EnumerateRunes().Count() <= LengthMax && !text.EnumerateRunes().Any(IsForbidden);

    /// <summary>Makes a valid name from any text. Returns null if nothing remains.</summary>
    public static string? Clean(string? text)
    {
        var words = string.Concat((text ?? "").EnumerateRunes()
            .Select(static rune => Rune.IsWhiteSpace(rune) ? new Rune(' ') : rune)
            .Where(static rune => !IsForbidden(rune))).Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return words.Length == 0
            ? null : string.Concat(string.Join(' ', words).EnumerateRunes().Take(LengthMax)).TrimEnd();
    }

    /// <summary>Line separators, and controls that reverse the text after the name, are forbidden too.</summary>
    private static bool IsForbidden(Rune rune) => Rune.IsControl(rune)
        || rune.Value is (>= 0x2028 and <= 0x202E) or (>= 0x2066 and <= 0x2069) or 0xFEFF or 0xFFFE or 0xFFFF;
}
