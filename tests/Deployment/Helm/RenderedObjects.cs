using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using MailCluster.Deployment.Documents;
using MailCluster.Deployment.Kubernetes;

namespace MailCluster.Deployment.Helm;

/// <summary>Writes a chart's objects so that those of two releases can be compared value by value.</summary>
internal static partial class RenderedObjects
{
    /// <summary>A later release may add to these lists. In the others, an addition is a change.</summary>
    private static readonly string[] OpenLists = ["env", "volumes", "volumeMounts"];

    /// <summary>Returns a line of JSON for each object. The chart's version and hashes become 0.</summary>
    public static List<string> Lines(IEnumerable<JsonObject> objects, string version)
    {
        List<string> lines = [];
        foreach (var item in objects)
        {
            var name = NameSuffix().Replace(Manifests.NameOf(item), "");
            JsonObject named = new() { [$"{item["kind"]}/{name}"] = Simplify("", item) };
            lines.Add(Hash().Replace(named.ToJsonString().Replace(version, "0", StringComparison.Ordinal), "0"));
        }

        return [.. lines.Order(StringComparer.Ordinal)];
    }

    private static JsonNode? Simplify(string key, JsonNode? node) => node switch
    {
        JsonValue text when key == "mailcluster.json" => JsonNode.Parse(text.Text()),
        JsonObject fields => new JsonObject(fields.Select(field => Field(field.Key, Simplify(field.Key, field.Value)))),
        JsonArray items when OpenLists.Contains(key) =>
            new JsonObject(items.Select(item => Field(ItemName(item!), Simplify("", item)))),
        JsonArray items when key == "ports" =>
            new JsonObject(items.Select(item => Field(PortName(item!), item!.DeepClone()))) { ["count"] = items.Count },
        JsonArray items => new JsonArray([.. items.Select(item => Simplify("", item))]),
        _ => node?.DeepClone(),
    };

    private static string ItemName(JsonNode item) => (item["mountPath"] ?? item["name"]).Text();

    private static string PortName(JsonNode port) => port["name"]?.Text() ?? $"{port["port"]}/{port["protocol"]}";

    private static KeyValuePair<string, JsonNode?> Field(string name, JsonNode? value) => new(name, value);

    [GeneratedRegex("-[0-9a-f]{10}$")]
    private static partial Regex NameSuffix();

    [GeneratedRegex("[0-9a-f]{64}|(?<=-config-)[0-9a-f]{10}")]
    private static partial Regex Hash();
}
