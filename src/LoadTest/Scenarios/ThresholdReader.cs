using System.Collections.Immutable;
using MailCluster.LoadTest.Measuring;

namespace MailCluster.LoadTest.Scenarios;

/// <summary>Reads the list "thresholds" of a scenario. An entry gives one threshold for each of its limits.</summary>
internal static class ThresholdReader
{
    public static ImmutableArray<Threshold> Read(ObjectReader root, ImmutableArray<ClientPlan> clients) =>
        [.. root.Objects("thresholds").SelectMany(entry => ReadEntry(entry, clients)).Distinct()];

    private static List<Threshold> ReadEntry(ObjectReader entry, ImmutableArray<ClientPlan> clients)
    {
        var client = ReadName(entry, "client", clients.Select(plan => plan.Name), StringComparison.Ordinal);
        var command = ReadName(entry, "command", CommandMeter.Names, StringComparison.OrdinalIgnoreCase);
        var thresholds = new List<Threshold>();
        foreach (var metric in Enum.GetValues<Metric>())
        {
            var key = metric.ToString().ToLowerInvariant();
            if (!entry.Has(key))
            {
                continue;
            }

            var limit = metric == Metric.Errors
                ? entry.Number(key, 0, 0, 1)
                : entry.Duration(key, null).TotalMilliseconds;
            thresholds.Add(new Threshold(client, command, metric, limit));
        }

        if (thresholds.Count == 0)
        {
            entry.Fault("", "needs a limit, such as \"errors\": 0.01 or \"p99\": \"500ms\"");
        }

        if (client is null && thresholds.Contains(new Threshold(null, command, Metric.Errors, 1)))
        {
            entry.Fault(
                "errors",
                "is a share, so 1 allows every operation to fail; write 0.01 for 1 %, or name a \"client\"");
        }

        entry.End();
        return thresholds;
    }

    private static string? ReadName(
        ObjectReader entry, string key, IEnumerable<string> names, StringComparison comparison)
    {
        var text = entry.Text(key, "");
        var name = names.FirstOrDefault(known => known.Equals(text, comparison));
        if (text.Length > 0 && name is null)
        {
            entry.Fault(key, $"must be one of {string.Join(", ", names)}, not \"{text}\"");
        }

        return name;
    }
}
