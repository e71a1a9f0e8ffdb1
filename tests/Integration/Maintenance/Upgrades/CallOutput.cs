using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace MailCluster.Integration.Maintenance.Upgrades;

/// <summary>Reduces the output of a call to what is the same in each run.</summary>
internal static partial class CallOutput
{
    private static readonly JsonSerializerOptions Unescaped =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Times, ports, ids and secrets become 0, and warnings and progress are left out.</summary>
    /// <param name="filter">If given, only its matches are kept, each as a line.</param>
    public static List<string> Lines(string output, Regex? filter)
    {
        IEnumerable<string> lines = JoinJson(output.Split('\n'))
            .Where(line => !WarningOrProgress().IsMatch(line))
            .Select(line => Varying().Replace(line.TrimEnd(), "0"));
        if (filter is not null)
        {
            lines = lines.SelectMany(line => filter.Matches(line)).Select(match => match.Value.TrimEnd());
        }

        return [.. lines.Where(line => line.Length > 0)];
    }

    /// <summary>Returns the first match in the output as it is, with its ids and secrets.</summary>
    public static Match? FindUnchanged(string output, Regex filter) =>
        JoinJson(output.Split('\n')).Select(line => filter.Match(line)).FirstOrDefault(match => match.Success);

    /// <summary>Puts indented JSON on one line. Lines of standard error can arrive in the middle of it.</summary>
    private static IEnumerable<string> JoinJson(IEnumerable<string> lines)
    {
        StringBuilder json = new();
        foreach (string line in lines)
        {
            bool isJson = json.Length == 0 ? line is "[" or "{" : line is "]" or "}" or [' ', ' ', ..];
            if (!isJson)
            {
                yield return line;
                continue;
            }

            json.Append(line);
            if (line is "]" or "}")
            {
                yield return JsonNode.Parse(json.ToString())!.ToJsonString(Unescaped);
                json.Clear();
            }
        }
    }

    [GeneratedRegex(@"^Warning: |^(\w+: )?\d+ %")]
    private static partial Regex WarningOrProgress();

    [GeneratedRegex(
        """
        (?<="(password|secret|traceId)":")[^"]+
        | \d{4}-\d\d-\d\d([T\ ][\d:.+Z]+)?
        | [\w-]{30,}
        | \d{13,}
        | (?<=127\.0\.0\.1:)\d{4,}
        """,
        RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Varying();
}
