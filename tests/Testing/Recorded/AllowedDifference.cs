using System.Text.RegularExpressions;

namespace MailCluster.Testing.Recorded;

/// <summary>A wrong result of one call in one release, and the result that has replaced it.</summary>
/// <param name="Quote">The words of the changelog that name the wrong result.</param>
/// <param name="Wrong">The recorded facts that must be gone. They are compared literally.</param>
/// <param name="Right">The facts that must have taken their place.</param>
public sealed record AllowedDifference(
    Version Release, string Quote, string Part, string Call, IReadOnlyList<string> Wrong, IReadOnlyList<string> Right)
{
    /// <summary>Reads a differences.txt, whose format tests/Recorded/README.md describes.</summary>
    public static List<AllowedDifference> Parse(IEnumerable<string> lines)
    {
        List<AllowedDifference> differences = [];
        Version[] releases = [];
        var quote = "";
        var part = "";
        List<string> wrong = [];
        List<string> right = [];
        foreach (var line in lines)
        {
            switch (line.Split(' ', 2))
            {
                case [""] or ["#", ..]:
                    break;
                case ["release:", var names]:
                    releases = [.. names.Split(' ').Select(Version.Parse)];
                    quote = "";
                    break;
                case ["changelog:", var text]:
                    quote = text;
                    break;
                case ["##", var name]:
                    part = name;
                    break;
                case ["-", var fact]:
                    wrong.Add(fact);
                    break;
                case ["+", var fact]:
                    right.Add(fact);
                    break;
                default:
                    // Calls that follow each other share the facts below them.
                    if (wrong.Count + right.Count > 0)
                    {
                        wrong = [];
                        right = [];
                    }

                    foreach (var release in releases)
                    {
                        differences.Add(new(release, quote, part, line, wrong, right));
                    }

                    break;
            }
        }

        return differences;
    }

    /// <summary>Returns why the changelog does not justify this difference, or null if it does.</summary>
    public string? FindChangelogProblem(IEnumerable<string> changelog)
    {
        if (!Regex.IsMatch(Quote, $@"(?<![\d.]){Regex.Escape($"{Release}")} \w"))
        {
            return $"The changelog's words for \"{Call}\" must say what {Release} did wrong: {Quote}";
        }

        var later = changelog.TakeWhile(line => line != $"## {Release}");
        var found = later.Count(line => line is ['-', ' ', ..] && line.Contains(Quote, StringComparison.Ordinal));
        return found == 1 ? null : $"The changelog has {found} lines after {Release} with the words: {Quote}";
    }
}
