using System.Text.Json;
using System.Text.Json.Nodes;

namespace MailCluster.Admin.Http.Document;

/// <summary>Gives each value one type. The document shows the usual form, although the node reads others too.</summary>
internal static class ExactTypes
{
    public static void Apply(JsonObject document)
    {
        var components = document.Schemas().Members().Select(static schema => schema.Value);
        var roots = components.Concat(document.ParameterSchemas()).Concat(document.RequestSchemas())
            .Concat(document.ResponseSchemas());
        foreach (var schema in roots.SelectMany(DocumentNodes.WithSubschemas).ToList())
        {
            RemoveQuotedNumbers(schema);
            MoveDefaultToDescription(schema);
            AddTypeOfEnum(schema);
        }

        foreach (var (_, _, operation) in document.Operations())
        {
            DescribeFiles(operation["requestBody"]);
        }
    }

    /// <summary>The serializer reads "5" as 5, so ASP.NET Core describes each number as a number or a string.</summary>
    private static void RemoveQuotedNumbers(JsonObject schema)
    {
        var types = schema.Types();
        if (types.Contains("string") && (types.Contains("integer") || types.Contains("number")))
        {
            schema.RemoveType("string");
            schema.Remove("pattern");
        }
    }

    /// <summary>openapi-typescript makes a property with a default required, also in a request.</summary>
    private static void MoveDefaultToDescription(JsonObject schema)
    {
        var preset = schema["default"];
        schema.Remove("default");
        if (preset is null || preset.GetValueKind() == JsonValueKind.False || preset.ToJsonString() == "0")
        {
            return;
        }

        var description = (string?)schema["description"];
        if (description?.Contains("default", StringComparison.OrdinalIgnoreCase) != true)
        {
            schema["description"] = description is null ? $"Default: {preset}" : $"{description}. Default: {preset}";
        }
    }

    /// <summary>ASP.NET Core omits the type, and lists null if it has first met the enum as a nullable one.</summary>
    private static void AddTypeOfEnum(JsonObject schema)
    {
        if (schema["enum"] is JsonArray values && schema["type"] is null)
        {
            values.RemoveAll(static value => value is null);
            schema["type"] = "string";
        }
    }

    /// <summary>A body without a schema is a file or a stream.</summary>
    private static void DescribeFiles(JsonNode? body)
    {
        foreach (var (_, media) in (body?["content"]).Members())
        {
            media["schema"] ??= new JsonObject { ["type"] = "string", ["format"] = "binary" };
        }
    }
}
