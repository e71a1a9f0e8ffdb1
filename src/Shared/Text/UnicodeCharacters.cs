using System.Globalization;

namespace MailCluster.Shared.Text;

/// <summary>The Unicode character data for normalization. The tables are parsed on first use.</summary>
internal static class UnicodeCharacters
{
    private static readonly Dictionary<int, int> Classes = [];
    private static readonly Dictionary<int, (int[] Codes, bool IsCanonical)> Mappings = [];
    private static readonly Dictionary<(int First, int Second), int> Composites = [];

    static UnicodeCharacters()
    {
        foreach (var (page, entry) in Entries(UnicodeTables.Decompositions))
        {
            ReadMapping(page << 8, entry);
        }

        foreach (var (combiningClass, entry) in Entries(UnicodeTables.CombiningClasses))
        {
            var (first, last) = ReadRange(entry);
            for (var code = first; code <= last; code++)
            {
                Classes[code] = combiningClass;
            }
        }
    }

    /// <summary>Returns the Canonical_Combining_Class, which is 0 for a starter.</summary>
    public static int CombiningClass(int code) => Classes.GetValueOrDefault(code);

    /// <summary>Returns one step of the canonical or compatibility decomposition; empty if there is none.</summary>
    public static ReadOnlySpan<int> Mapping(int code, bool onlyCanonical) =>
        Mappings.TryGetValue(code, out var mapping) && (mapping.IsCanonical || !onlyCanonical) ? mapping.Codes : [];

    public static bool TryCompose(int first, int second, out int composite) =>
        Composites.TryGetValue((first, second), out composite);

    private static IEnumerable<(int Row, string Entry)> Entries(ReadOnlySpan<byte> table) =>
        from row in System.Text.Encoding.ASCII.GetString(table).Split('\n')
        let words = row.Split(' ')
        from word in words.Skip(1)
        select (Number(words[0]), word);

    private static void ReadMapping(int page, string entry)
    {
        var sign = entry.AsSpan().IndexOfAny('~', '=', ':');
        var (first, last) = ReadRange(entry[..sign]);
        int[] mapping = [.. entry[(sign + 1)..].Split('.').Select(Number)];
        for (var code = first; code <= last; code++)
        {
            int[] own = [.. mapping.AsSpan(..^1), mapping[^1] + code - first];
            Mappings[page + code] = (own, entry[sign] != '~');
            if (entry[sign] == '=')
            {
                Composites[(own[0], own[1])] = page + code;
            }
        }
    }

    private static (int First, int Last) ReadRange(string text)
    {
        var plus = text.IndexOf('+', StringComparison.Ordinal);
        var first = Number(plus < 0 ? text : text[..plus]);
        return (first, plus < 0 ? first : first + Number(text[(plus + 1)..]));
    }

    private static int Number(string text) =>
        int.Parse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);
}
