using System.Text.RegularExpressions;

namespace MailCluster.Testing.Recorded;

/// <summary>A wrong result of one call in one release, and the result that has replaced it.</summary>
/// <param name="Quote">The words of the changelog that name the wrong result.</param>
/// <param name="Wrong">The recorded facts that must be gone. They are compared literally.</param>
/// <param name="Right">The facts that must have taken their place.</param>
public sealed record AllowedDifference(
    Version Release, string Quote, string Part, string Call, IReadOnlyList<string> Wrong, IReadOnlyList<string> Right)
{
    private static readonly Version FirstWithoutBreakingChanges = new(0, 10, 0);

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

        var found = FindQuote(changelog);
        if (found is not [var (version, section)])
        {
            return $"The changelog has {found.Count} lines after {Release} with the words: {Quote}";
        }

        var isReleasedBreak = section == "Breaking changes" && version < FirstWithoutBreakingChanges;
        if (section == "Fixed" || isReleasedBreak)
        {
            return null;
        }

        return $"The changelog of {version} has these words under \"{section}\" instead of \"Fixed\": {Quote}";
    }

    /// <summary>Returns the headings above each line that has the quote, in the versions after the release.</summary>
    private List<(Version Version, string Section)> FindQuote(IEnumerable<string> changelog)
    {
        List<(Version, string)> found = [];
        var version = Release;
        var section = "";
        foreach (var line in changelog)
        {
            switch (line.Split(' ', 2))
            {
                case ["##", var name]:
                    version = Version.Parse(name);
                    section = "";
                    break;
                case ["###", var name]:
                    section = name;
                    break;
                case ["-", var text] when version > Release && text.Contains(Quote, StringComparison.Ordinal):
                    found.Add((version, section));
                    break;
            }
        }

        return found;
    }
}
