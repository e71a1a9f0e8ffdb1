using System.Text;
using System.Text.Json.Nodes;

namespace MailCluster.Frontend.Tests.Admin.RouteReference;

/// <summary>Describes schemas. A named type is listed on the first page that uses it.</summary>
internal sealed class SchemaText(JsonObject schemas)
{
    private readonly Dictionary<string, string> _pageOfType = [];
    private readonly Queue<string> _unlisted = [];
    private string _page = "";

    public void BeginPage(string file) => _page = file;

    /// <summary>Returns a phrase such as "list of string, or null".</summary>
    public string Describe(JsonNode? node)
    {
        if (node is not JsonObject schema)
        {
            return "any value";
        }

        if (schema["$ref"] is { } reference)
        {
            return LinkTo(((string)reference!).Split('/')[^1]);
        }

        if ((schema["oneOf"] ?? schema["anyOf"]) is JsonArray choices)
        {
            return string.Join(" or ", choices.Select(Describe).OrderBy(text => text == "null"));
        }

        if (schema["enum"] is JsonArray values)
        {
            return "one of " + string.Join(", ", values.Select(value => value is null ? "null" : $"`{value}`"));
        }

        string[] types = schema["type"] switch
        {
            JsonArray several => [.. several.Select(type => (string)type!).OrderBy(type => type == "null")],
            JsonValue one => [(string)one!],
            _ => ["any value"],
        };
        var separator = types[0] is "array" or "object" ? ", or " : " or ";
        return string.Join(separator, types.Select(type => DescribeAs(type, schema)));
    }

    /// <summary>Appends the types that this page was the first to use, and those that they use in turn.</summary>
    public void AppendTypes(StringBuilder page)
    {
        var sections = new SortedDictionary<string, string>(StringComparer.Ordinal);
        while (_unlisted.TryDequeue(out var name))
        {
            sections[name] = DescribeType(schemas[name]!.AsObject());
        }

        if (sections.Count > 0)
        {
            page.Append("\n## Types\n");
            page.AppendJoin("", sections.Select(section => $"\n### {section.Key}\n{section.Value}"));
        }
    }

    private string DescribeAs(string type, JsonObject schema) => type switch
    {
        "array" => $"list of {Group(Describe(schema["items"]))}",
        "object" when schema["additionalProperties"] is JsonObject value => $"map of {Group(Describe(value))}",
        "string" when schema["format"] is { } format => $"string ({format})",
        _ => type,
    };

    private static string Group(string text) =>
        text.Contains(" or ", StringComparison.Ordinal) || text.Contains(',') ? $"({text})" : text;

    private string DescribeType(JsonObject schema)
    {
        var text = new StringBuilder();
        if (schema["description"] is { } description)
        {
            text.Append($"\n{MarkdownText.Sentence(description)}\n");
        }

        if (schema["properties"] is not JsonObject properties)
        {
            return text.Append($"\nThe value is {Describe(schema)}.\n").ToString();
        }

        var required = schema["required"]?.AsArray().Select(name => (string)name!).ToHashSet() ?? [];
        text.Append("\n| Field | Type | Required | Description |\n|---|---|---|---|\n");
        foreach (var (name, property) in properties)
        {
            var presence = required.Contains(name) ? "yes" : "";
            var meaning = MarkdownText.Of((property as JsonObject)?["description"]);
            text.Append($"| `{name}` | {Describe(property)} | {presence} | {meaning} |\n");
        }

        return text.ToString();
    }

    private string LinkTo(string type)
    {
        if (_pageOfType.TryAdd(type, _page))
        {
            _unlisted.Enqueue(type);
        }

        var page = _pageOfType[type] == _page ? "" : _pageOfType[type];
        return $"[{type}]({page}#{MarkdownText.Anchor(type)})";
    }
}
