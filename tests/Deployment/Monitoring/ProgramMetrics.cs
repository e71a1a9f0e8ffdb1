using System.Text.RegularExpressions;
using MailCluster.Deployment.Documents;
using MailCluster.Frontend.Commands;

namespace MailCluster.Deployment.Monitoring;

/// <summary>The metric series that a node exports, according to <c>mailcluster docs metrics</c>.</summary>
internal static partial class ProgramMetrics
{
    public static async Task<HashSet<string>> ReadAsync()
    {
        var names = new HashSet<string>();
        foreach (Match row in Row().Matches(await MetricsDocument.WriteAsync()))
        {
            names.UnionWith(SeriesOf(row.Groups[1].Value, row.Groups[2].Value));
        }

        return names;
    }

    /// <summary>Returns the metric label names used in src/.</summary>
    public static HashSet<string> Labels() =>
        [.. Sources().SelectMany(text => Tag().Matches(text)).Select(match => match.Groups[1].Value)];

    private static IEnumerable<string> Sources() =>
        Directory.GetFiles(Repository.PathOf("src"), "*.cs", SearchOption.AllDirectories).Select(File.ReadAllText)
            .Where(text => text.Contains("System.Diagnostics.Metrics", StringComparison.Ordinal));

    private static string[] SeriesOf(string name, string kind) => kind == "histogram"
        ? [$"{name}_bucket", $"{name}_sum", $"{name}_count"] : [name];

    [GeneratedRegex(@"^\| `([a-z0-9_]+)` \| (counter|gauge|histogram) \|", RegexOptions.Multiline)]
    private static partial Regex Row();

    [GeneratedRegex(@"(?:new|object\?>)\(\s*""([a-z_]+)""")]
    private static partial Regex Tag();
}
