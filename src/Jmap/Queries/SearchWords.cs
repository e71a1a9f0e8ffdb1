using System.Text.RegularExpressions;

namespace MailCluster.Jmap.Queries;

/// <summary>Splits the text of a filter into words and quoted phrases (RFC 8621 §4.4.1).</summary>
internal static partial class SearchWords
{
    public const int LengthMax = 2000;

    /// <summary>Some versions of Bulwark add "*" to each word. It is dropped, as prefixes match anyway.</summary>
    public static IEnumerable<string> Split(string text) => PhraseOrWord().Matches(text)
        .Select(static match => match.Groups[1].Success ? Escape().Replace(match.Groups[1].Value, "$1")
            : match.Value is [_, .., '*'] ? match.Value[..^1] : match.Value)
        .Where(static word => word.Length > 0).Distinct();

    /// <summary>The keyboards of phones write typographic quotes. French puts spaces inside them.</summary>
    [GeneratedRegex(
        @"""(?<1>(?>\\.|[^""\\])*)""|'(?<1>(?>\\.|[^'\\])*)'"
        + @"|[“”„«](?>\s*)(?<1>(?>\s*[^\s“”„«»]+)*)\s*[”“»]|\S+")]
    private static partial Regex PhraseOrWord();

    [GeneratedRegex(@"\\(['""\\])")]
    private static partial Regex Escape();
}
