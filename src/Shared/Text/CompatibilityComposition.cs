using System.Runtime.InteropServices;
using System.Text;

namespace MailCluster.Shared.Text;

/// <summary>
/// Implements Unicode Normalization Form KC (Standard Annex #15). For example, "²" becomes "2", and "e" followed by a
/// combining accent becomes "é". .NET's string.Normalize cannot be used, because this program runs without ICU.
/// </summary>
public static class CompatibilityComposition
{
    // Hangul syllables are computed instead of being listed in the tables (Unicode Standard §3.12).
    private const int Syllables = 0xAC00;
    private const int Leads = 0x1100;
    private const int Vowels = 0x1161;
    private const int Trails = 0x11A7;
    private const int VowelCount = 21;
    private const int TrailCount = 28;
    private const int LeadCount = 19;
    private const int SyllableCount = LeadCount * VowelCount * TrailCount;

    public static string Normalize(string text) => Normalize(text, onlyCanonical: false);

    /// <summary>Returns Normalization Form C, in which "²" stays.</summary>
    internal static string NormalizeCanonically(string text) => Normalize(text, onlyCanonical: true);

    private static string Normalize(string text, bool onlyCanonical)
    {
        if (Ascii.IsValid(text))
        {
            return text;
        }

        var codes = new List<int>(text.Length + 8);
        foreach (var rune in text.EnumerateRunes())
        {
            Decompose(rune.Value, codes, onlyCanonical);
        }

        var characters = CollectionsMarshal.AsSpan(codes);
        OrderMarks(characters);
        var normal = new StringBuilder(text.Length);
        foreach (var code in Compose(characters))
        {
            normal.Append(new Rune(code));
        }

        return normal.ToString();
    }

    private static void Decompose(int code, List<int> codes, bool onlyCanonical)
    {
        var syllable = code - Syllables;
        if (syllable is >= 0 and < SyllableCount)
        {
            codes.Add(Leads + (syllable / (VowelCount * TrailCount)));
            codes.Add(Vowels + (syllable / TrailCount % VowelCount));
            if (syllable % TrailCount > 0)
            {
                codes.Add(Trails + (syllable % TrailCount));
            }

            return;
        }

        var mapping = UnicodeCharacters.Mapping(code, onlyCanonical);
        if (mapping.IsEmpty)
        {
            codes.Add(code);
        }

        foreach (var part in mapping)
        {
            Decompose(part, codes, onlyCanonical);
        }
    }

    /// <summary>
    /// Sorts each run of combining marks by combining class. The sort is stable (Unicode definition D109).
    /// </summary>
    private static void OrderMarks(Span<int> codes)
    {
        var first = 0;
        for (var i = 0; i <= codes.Length; i++)
        {
            if (i < codes.Length && UnicodeCharacters.CombiningClass(codes[i]) != 0)
            {
                continue;
            }

            if (i - first > 1)
            {
                codes[first..i].ToArray().OrderBy(UnicodeCharacters.CombiningClass).ToArray().CopyTo(codes[first..]);
            }

            first = i + 1;
        }
    }

    /// <summary>
    /// Composes each unblocked mark with the preceding starter where possible (Unicode definition D117).
    /// </summary>
    private static Span<int> Compose(Span<int> codes)
    {
        var length = 0;
        var starter = -1;
        var classBefore = 0;
        foreach (var code in codes)
        {
            var combiningClass = UnicodeCharacters.CombiningClass(code);
            var isBlocked = starter < 0
                || (length - starter > 1 && classBefore >= combiningClass);
            if (!isBlocked && TryCompose(codes[starter], code, out var composite))
            {
                codes[starter] = composite;
                continue;
            }

            if (combiningClass == 0)
            {
                starter = length;
            }

            classBefore = combiningClass;
            codes[length++] = code;
        }

        return codes[..length];
    }

    private static bool TryCompose(int first, int second, out int composite)
    {
        if (first - Leads is >= 0 and < LeadCount && second - Vowels is >= 0 and < VowelCount)
        {
            composite = Syllables + ((((first - Leads) * VowelCount) + second - Vowels) * TrailCount);
            return true;
        }

        if (first - Syllables is >= 0 and < SyllableCount && (first - Syllables) % TrailCount == 0
            && second - Trails is > 0 and < TrailCount)
        {
            composite = first + second - Trails;
            return true;
        }

        return UnicodeCharacters.TryCompose(first, second, out composite);
    }
}
