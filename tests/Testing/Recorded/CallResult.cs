using System.Text.Json;
using System.Text.Json.Nodes;

namespace MailCluster.Testing.Recorded;

/// <param name="Call">The <see cref="ScriptCall.Name"/>.</param>
/// <param name="Status">An exit code, an HTTP status or an SMTP reply code.</param>
public sealed record CallResult(string Call, int Status, IReadOnlyList<string> Output)
{
    /// <summary>
    /// Splits the result into statements that can be compared one by one: the status, each line of text, each JSON
    /// value, and the length of each JSON array. A repeated statement gets a number.
    /// </summary>
    public List<string> Facts()
    {
        var facts = Output.SelectMany(FactsOf).Prepend($"= {Status}");
        return [.. facts.GroupBy(fact => fact).SelectMany(same => same.Select(Number))];

        static string Number(string fact, int index) => index == 0 ? fact : $"{fact} #{index + 1}";
    }

    private static IEnumerable<string> FactsOf(string line)
    {
        try
        {
            return line is ['{' or '[', ..] ? Values("$", JsonNode.Parse(line)) : [$"| {line}"];
        }
        catch (JsonException)
        {
            return [$"| {line}"];
        }
    }

    private static IEnumerable<string> Values(string path, JsonNode? node) => node switch
    {
        JsonObject fields => fields.SelectMany(field => Values($"{path}.{field.Key}", field.Value)),

        // A later version may add warnings, so neither their position nor their number counts.
        JsonArray warnings when path.EndsWith(".warnings", StringComparison.Ordinal) =>
            warnings.Select(warning => $"{path} has {warning?.ToJsonString()}"),
        JsonArray items => items.SelectMany((item, at) => Values($"{path}[{at}]", item))
            .Append($"{path} has {items.Count} items"),
        _ => [$"{path} = {node?.ToJsonString() ?? "null"}"],
    };
}
