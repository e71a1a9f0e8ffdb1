using System.Collections.Frozen;
using System.Text;

namespace MailCluster.Shared.Imap;

/// <summary>
/// Normalizes text for SEARCH by composing a letter and its combining accent into one character. Keyboards produce the
/// composed form, but macOS file names are decomposed. It covers the letters of <see cref="SortText"/>, kana and
/// Hangul.
/// </summary>
public static class ComposedText
{
    /// <summary>
    /// Additions to <see cref="SortText.Accents"/>. windows-1258 writes the dot below as the second accent.
    /// </summary>
    private static readonly (char Accent, string Pairs)[] MoreAccents =
    [
        ('\u0323', "ẬÂẶĂỆÊỘÔ"),
        ('\u3099', "がかぎきぐくげけごこざさじしずすぜせぞそだたぢちづつでてどとばはびひぶふべへぼほゔう"),
        ('\u3099', "ガカギキグクゲケゴコザサジシズスゼセゾソダタヂチヅツデテドトバハビヒブフベヘボホヴウ"),
        ('\u309A', "ぱはぴひぷふぺへぽほパハピヒプフペヘポホ"),
    ];

    private static readonly FrozenDictionary<(char Letter, char Accent), char> Composed = SortText.Accents
        .Concat(MoreAccents)
        .SelectMany(static row => row.Pairs.Chunk(2).Select(pair => (Parts: (pair[1], row.Accent), Whole: pair[0])))
        .ToFrozenDictionary(static entry => entry.Parts, static entry => entry.Whole);

    /// <summary>
    /// Returns the composed text, with composed letters in upper case. Text without combining marks is not copied.
    /// </summary>
    public static string Of(string text)
    {
        var letters = text.AsSpan();
        if (Ascii.IsValid(letters) || !(letters.ContainsAnyInRange('\u0300', '\u036F')
            || letters.ContainsAnyInRange('\u1161', '\u11C2') || letters.ContainsAnyInRange('\u3099', '\u309A')))
        {
            return text;
        }

        var (result, length) = (new char[text.Length], 0);
        foreach (var letter in text)
        {
            if (length > 0 && Join(result[length - 1], letter) is { } whole)
            {
                result[length - 1] = whole;
            }
            else
            {
                result[length++] = letter;
            }
        }

        return new(result, 0, length);
    }

    /// <summary>
    /// Composes two characters, or returns null if they do not combine. Hangul syllables are computed (The Unicode
    /// Standard, §3.12).
    /// </summary>
    private static char? Join(char first, char second) => (first, second) switch
    {
        (_, < '\u0300') => null,
        ( >= '\u1100' and <= '\u1112', >= '\u1161' and <= '\u1175') =>
            (char)(0xAC00 + ((((first - 0x1100) * 21) + (second - 0x1161)) * 28)),
        ( >= '\uAC00' and <= '\uD7A3', >= '\u11A8' and <= '\u11C2') when (first - 0xAC00) % 28 == 0 =>
            (char)(first + (second - 0x11A7)),
        _ => Composed.TryGetValue((char.ToUpperInvariant(first), second), out var whole) ? whole : null,
    };
}
