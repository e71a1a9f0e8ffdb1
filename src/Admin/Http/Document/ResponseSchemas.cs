using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;

namespace MailCluster.Admin.Http.Document;

/// <summary>
/// Makes the schemas of responses describe what the node writes. ASP.NET Core describes what it could read: a
/// property with a default is optional there, although each response has it.
/// </summary>
internal static class ResponseSchemas
{
    /// <summary>A type that differs between requests and responses has a second schema with this suffix.</summary>
    public const string Suffix = "Output";

    public static void Apply(JsonObject document, IReadOnlyDictionary<string, JsonTypeInfo> contracts)
    {
        var schemas = document.Schemas();
        var inRequests = document.NamesReachedFrom(document.RequestSchemas());
        var written = document.NamesReachedFrom(document.ResponseSchemas())
            .Where(name => contracts.GetValueOrDefault(name)?.Kind == JsonTypeInfoKind.Object)
            .ToDictionary(static name => name, name => AsWritten(schemas[name]!.AsObject(), contracts[name]));
        var differing = written.Keys.Where(inRequests.Contains)
            .Where(name => !HasSameProperties(schemas[name]!, written[name])).ToHashSet();

        // A type differs also if one of its parts does.
        var divided = written.Keys.Where(inRequests.Contains)
            .Where(name => differing.Contains(name) || document.NamesReachedFrom([written[name]]).Overlaps(differing))
            .ToHashSet();
        var responses = written.Values.Concat(document.ResponseSchemas());
        foreach (var reference in responses.SelectMany(DocumentNodes.WithSubschemas).ToList())
        {
            if (reference.ReferencedName() is { } name && divided.Contains(name))
            {
                reference["$ref"] = DocumentNodes.SchemaPrefix + name + Suffix;
            }
        }

        foreach (var (name, schema) in written)
        {
            if (divided.Contains(name))
            {
                schemas.Insert(schemas.IndexOf(name) + 1, name + Suffix, schema);
            }
            else
            {
                schemas[name] = schema;
            }
        }
    }

    private static bool HasSameProperties(JsonNode read, JsonNode written) =>
        JsonNode.DeepEquals(read["properties"], written["properties"])
        && JsonNode.DeepEquals(read["required"], written["required"]);

    private static JsonObject AsWritten(JsonObject read, JsonTypeInfo contract)
    {
        var schema = read.DeepClone().AsObject();
        List<string> required = [];
        foreach (var property in contract.Properties)
        {
            if (schema["properties"]?[property.Name] is not JsonObject value)
            {
                continue;
            }

            // The only conditions in use omit null or another default value.
            if (property.Get is null)
            {
                schema["properties"]!.AsObject().Remove(property.Name);
            }
            else if (property.ShouldSerialize is null)
            {
                required.Add(property.Name);
            }
            else
            {
                RemoveNull(value);
            }
        }

        // A later version may add properties.
        schema.Remove("additionalProperties");
        schema.Remove("required");
        if (required.Count > 0)
        {
            schema["required"] = DocumentNodes.ArrayOf(required);
        }

        return schema;
    }

    private static void RemoveNull(JsonObject schema)
    {
        schema.RemoveType("null");
        (schema["enum"] as JsonArray)?.RemoveAll(static value => value is null);
        if (schema["oneOf"] is not JsonArray options)
        {
            return;
        }

        options.RemoveAll(static option => option!.AsObject().Types() is ["null"]);
        if (options is [JsonObject only])
        {
            schema.Remove("oneOf");
            foreach (var (keyword, rule) in only)
            {
                schema[keyword] = rule?.DeepClone();
            }
        }
    }
}
