using System.Collections.Frozen;
using System.Text;

namespace MailCluster.Shared.Imap;

/// <summary>
/// Normalizes text for SORT and THREAD (RFC 5051 §2). Letters are uppercased and their accents decomposed, so that "Ä"
/// sorts next to "A". The program runs without ICU, so the common Latin, Greek and Cyrillic letters are listed here.
/// </summary>
public static class SortText
{
    /// <summary>For each accent, pairs of an accented letter and its base letter.</summary>
    internal static readonly (char Accent, string Pairs)[] Accents =
    [
        ('\u0300', "ÀAÈEÌIÒOÙUǛÜǸNЀЕЍИẦÂẰĂỀÊỒÔỜƠỪƯỲY"),
        ('\u0301', "ÁAÉEÍIÓOÚUÝYĆCĹLŃNŔRŚSŹZǗÜǴGǺÅǼÆǾØΆΑΈΕΉΗΊΙΌΟΎΥΏΩЃГЌКẤÂẮĂẾÊỐÔỚƠỨƯ"),
        ('\u0302', "ÂAÊEÎIÔOÛUĈCĜGĤHĴJŜSŴWŶYẬẠỆẸỘỌ"),
        ('\u0303', "ÃAÑNÕOĨIŨUẪÂẴĂẼEỄÊỖÔỠƠỮƯỸY"),
        ('\u0304', "ĀAĒEĪIŌOŪUǕÜǞÄǠȦǢÆǬǪȪÖȬÕȰȮȲY"),
        ('\u0306', "ĂAĔEĞGĬIŎOŬUЎУЙИẶẠ"),
        ('\u0307', "ĊCĖEĠGİIŻZȦAȮO"),
        ('\u0308', "ÄAËEÏIÖOÜUŸYΪΙΫΥЁЕЇІ"),
        ('\u0309', "ẢAẨÂẲĂẺEỂÊỈIỎOỔÔỞƠỦUỬƯỶY"),
        ('\u030A', "ÅAŮU"),
        ('\u030B', "ŐOŰU"),
        ('\u030C', "ČCĎDĚEĽLŇNŘRŠSŤTŽZǍAǏIǑOǓUǙÜǦGǨKǮƷȞH"),
        ('\u030F', "ȀAȄEȈIȌOȐRȔU"),
        ('\u0311', "ȂAȆEȊIȎOȒRȖU"),
        ('\u031B', "ƠOƯU"),
        ('\u0323', "ẠAẸEỊIỌOỢƠỤUỰƯỴY"),
        ('\u0326', "ȘSȚT"),
        ('\u0327', "ÇCĢGĶKĻLŅNŖRŞSŢTȨE"),
        ('\u0328', "ĄAĘEĮIŲUǪO"),
    ];

    private static readonly FrozenDictionary<char, string> Decomposed = Accents
        .SelectMany(static row => row.Pairs.Chunk(2).Select(pair => (Letter: pair[0], Parts: $"{pair[1]}{row.Accent}")))
        .ToFrozenDictionary(static entry => entry.Letter, static entry => entry.Parts);

    public static string Of(string text) =>
        Ascii.IsValid(text) ? text.ToUpperInvariant() : Decompose(text.ToUpperInvariant());

    private static string Decompose(string text)
    {
        var result = new StringBuilder(text.Length);
        foreach (var letter in text)
        {
            _ = Decomposed.TryGetValue(letter, out var parts) ? result.Append(Decompose(parts)) : result.Append(letter);
        }

        return result.ToString();
    }
}
