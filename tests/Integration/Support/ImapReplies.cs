using System.Text.RegularExpressions;

namespace MailCluster.Integration.Support;

/// <summary>
/// Normalizes responses by removing what each server may choose: human-readable text, UIDVALIDITY, MODSEQs, ids, quotes
/// around names, and the order of flags and items. Each item, annotation and capability becomes one line.
/// </summary>
internal static partial class ImapReplies
{
    public static List<string> Normalize(List<string> responses) => [.. responses.SelectMany(Lines)];

    private static IEnumerable<string> Lines(string response)
    {
        response = OwnChoice().Replace(response, "#");
        response = FlagList().Replace(
            response, flags => string.Join(' ', flags.Value.Split(' ').Order(StringComparer.Ordinal)));
        if (Status().Match(response) is { Success: true } status)
        {
            // A response code gets its own line, because it may differ even where the status must not.
            string verdict = status.Groups[1].Value;
            return verdict == status.Value || verdict == "* OK" ? [status.Value] : [verdict, status.Value];
        }

        string[] words = Words(response);
        return words switch
        {
            [_, var number, "FETCH", var items] => Pairs($"* {number} FETCH", items),
            [_, "STATUS", var name, var items] => Pairs($"* STATUS {name.Trim('"')}", items),
            [_, "METADATA", var name, var entries] => Pairs($"* METADATA {name.Trim('"')}", entries),
            [_, "CAPABILITY" or "ENABLED", _, ..] => words.Skip(2).Select(word => $"* {words[1]} {word}"),
            [_, "LIST" or "LSUB" or "QUOTAROOT", ..] =>
                [response.Replace("\"", "", StringComparison.Ordinal).TrimEnd()],
            _ => [response.TrimEnd()],
        };
    }

    private static IEnumerable<string> Pairs(string start, string list) =>
        Words(list[1..^1]).Chunk(2).Select(pair => $"{start} {pair[0].ToUpperInvariant()} {pair[1]}");

    /// <summary>Splits at the spaces outside of quotes, parentheses and brackets.</summary>
    private static string[] Words(string text)
    {
        List<string> words = [];
        (int start, int depth) = (0, 0);
        foreach (Match mark in Punctuation().Matches(text + " "))
        {
            depth += mark.Value is "(" or "[" ? 1 : mark.Value is ")" or "]" ? -1 : 0;
            if (depth == 0 && mark.Value == " ")
            {
                words.Add(text[start..mark.Index]);
                start = mark.Index + 1;
            }
        }

        return [.. words];
    }

    [GeneratedRegex("""
        "(\\.|[^"\\])*"|[][() ]
        """)]
    private static partial Regex Punctuation();

    [GeneratedRegex(@"^(\+|\S+ (OK|NO|BAD|BYE))( \[[^]]*\])?")]
    private static partial Regex Status();

    [GeneratedRegex(@"(?<=(FLAGS|LIST|LSUB) \()[^)]+")]
    private static partial Regex FlagList();

    [GeneratedRegex(@"(?<=(UIDVALIDITY|APPENDUID|COPYUID|MODSEQ|MAILBOXID|EMAILID) \(?)[\w-]+|(?<=SAVEDATE "")[^""]+")]
    private static partial Regex OwnChoice();
}
