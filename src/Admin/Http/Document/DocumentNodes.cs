using System.Text.Json.Nodes;

namespace MailCluster.Admin.Http.Document;

/// <summary>Finds the parts of an OpenAPI 3.1 document.</summary>
internal static class DocumentNodes
{
    public const string SchemaPrefix = "#/components/schemas/";

    public static JsonObject Schemas(this JsonObject document) => document["components"]!["schemas"]!.AsObject();

    /// <summary>The method is in lower case.</summary>
    public static IEnumerable<(string Method, string Path, JsonObject Operation)> Operations(
        this JsonObject document) =>
        from path in document["paths"].Members()
        from operation in path.Value.Members()
        select (operation.Name, path.Name, operation.Value);

    public static IEnumerable<JsonObject> Parameters(this JsonObject operation) =>
        (operation["parameters"]?.AsArray() ?? []).OfType<JsonObject>();

    /// <summary>Ignores the letter case, as the node does.</summary>
    public static bool IsNamed(this JsonObject parameter, string name) =>
        name.Equals((string?)parameter["name"], StringComparison.OrdinalIgnoreCase);

    /// <exception cref="InvalidOperationException">The document lacks the parameter.</exception>
    public static JsonObject Parameter(this JsonObject document, string operationId, string name)
    {
        var parameters = document.Operations().Where(route => (string?)route.Operation["operationId"] == operationId)
            .SelectMany(static route => route.Operation.Parameters());
        return parameters.FirstOrDefault(parameter => parameter.IsNamed(name))
            ?? throw new InvalidOperationException($"The document has no parameter {name} of {operationId}.");
    }

    /// <summary>Returns the members that are objects. A missing node has none.</summary>
    public static IEnumerable<(string Name, JsonObject Value)> Members(this JsonNode? node) =>
        from member in node as JsonObject ?? []
        where member.Value is JsonObject
        select (member.Key, member.Value!.AsObject());

    /// <summary>Returns a schema and all schemas inside it, without following references.</summary>
    public static IEnumerable<JsonObject> WithSubschemas(this JsonObject schema)
    {
        IEnumerable<JsonNode?> children =
        [
            schema["items"], schema["additionalProperties"], .. schema["oneOf"]?.AsArray() ?? [],
            .. schema["properties"].Members().Select(static property => property.Value),
        ];
        return children.OfType<JsonObject>().SelectMany(WithSubschemas).Prepend(schema);
    }

    /// <summary>Returns the schemas of a request body or a response, one for each media type.</summary>
    public static IEnumerable<JsonObject> ContentSchemas(this JsonNode? body) =>
        (body?["content"]).Members().Select(static media => media.Value["schema"]).OfType<JsonObject>();

    public static IEnumerable<JsonObject> RequestSchemas(this JsonObject document) =>
        BodiesOf(document).Select(static body => FormsOf(body).First());

    /// <summary>Includes the responses that a request can send back.</summary>
    public static IEnumerable<JsonObject> ResponseSchemas(this JsonObject document) =>
        document.Operations().SelectMany(static route => route.Operation["responses"].Members())
            .SelectMany(static response => response.Value.ContentSchemas())
            .Concat(BodiesOf(document).SelectMany(static body => FormsOf(body).Skip(1)));

    public static IEnumerable<JsonObject> ParameterSchemas(this JsonObject document) =>
        document.Operations().SelectMany(static route => route.Operation.Parameters())
            .Select(static parameter => parameter["schema"]).OfType<JsonObject>();

    /// <summary>Returns the name of the schema that this one refers to, or null if it is no reference.</summary>
    public static string? ReferencedName(this JsonObject schema) => ((string?)schema["$ref"])?[SchemaPrefix.Length..];

    /// <summary>Returns the names of the schemas that these refer to, directly or not.</summary>
    public static HashSet<string> NamesReachedFrom(this JsonObject document, IEnumerable<JsonObject> roots)
    {
        HashSet<string> names = [];
        Queue<JsonObject> unread = new(roots);
        while (unread.TryDequeue(out var schema))
        {
            foreach (var name in schema.WithSubschemas().Select(ReferencedName).OfType<string>())
            {
                if (names.Add(name))
                {
                    unread.Enqueue(document.Schemas()[name]!.AsObject());
                }
            }
        }

        return names;
    }

    public static string[] Types(this JsonObject schema) => schema["type"] switch
    {
        JsonArray several => [.. several.Select(static type => (string)type!)],
        { } one => [(string)one!],
        null => [],
    };

    public static void RemoveType(this JsonObject schema, string type)
    {
        var others = Array.FindAll(schema.Types(), one => one != type);
        if (others.Length > 0)
        {
            schema["type"] = others is [var only] ? only : ArrayOf(others);
        }
    }

    public static JsonArray ArrayOf(IEnumerable<string> texts) => [.. texts.Select(static text => (JsonNode)text)];

    private static IEnumerable<JsonObject> BodiesOf(JsonObject document) =>
        document.Operations().SelectMany(static route => route.Operation["requestBody"].ContentSchemas());

    /// <summary>A body with "anyOf" is the route's own request, or the response of GET.</summary>
    private static IEnumerable<JsonObject> FormsOf(JsonObject body) =>
        body["anyOf"] is JsonArray forms ? forms.OfType<JsonObject>() : [body];
}
