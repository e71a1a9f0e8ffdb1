using System.Globalization;
using System.Text.Json.Nodes;
using MailCluster.Admin.Http;
using MailCluster.Admin.Http.Document;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Frontend.Tests.Admin.Document;

/// <summary>Checks requests and responses against a node's OpenAPI document.</summary>
internal sealed class ApiDocument
{
    private readonly JsonSchema _validator;

    /// <summary>The document allows unknown fields in responses for the sake of later versions. Tests do not.</summary>
    public ApiDocument(JsonObject root)
    {
        var closed = root.DeepClone().AsObject();
        var schemas = closed.Schemas().Members().SelectMany(schema => schema.Value.WithSubschemas());
        foreach (var schema in schemas.Where(schema => schema["properties"] is not null).ToList())
        {
            schema["additionalProperties"] ??= false;
        }

        _validator = new JsonSchema(closed);
    }

    public static async Task<JsonObject> FetchAsync(RunningNode node)
    {
        using var client = node.Client();
        return (await client.GetFromJsonAsync<JsonObject>("/openapi/v1.json", TestContext.Current.CancellationToken))!;
    }

    /// <summary>Leaves out the health checks.</summary>
    public static IEnumerable<(string Method, string Path, JsonObject Operation)> AdminOperationsOf(JsonObject root) =>
        root.Operations().Where(route => route.Path.StartsWith(AdminEndpoints.Prefix, StringComparison.Ordinal));

    /// <param name="route">The method and the pattern, such as "GET tenants/{name}".</param>
    /// <param name="mediaType">Null if it is not known.</param>
    public IEnumerable<string> FaultsOfResponse(string route, int status, string? mediaType, string body)
    {
        var response = OperationOf(route)["responses"]![status.ToString(CultureInfo.InvariantCulture)];
        var faults = response is null ? ["is not documented"] : FaultsOf(response, mediaType, body);
        return faults.Select(fault => string.Create(CultureInfo.InvariantCulture, $"{route}: {status} {fault}"));
    }

    public IEnumerable<string> FaultsOfRequest(string route, string body)
    {
        var request = OperationOf(route)["requestBody"];
        var faults = request is null ? ["is not documented"] : FaultsOf(request, mediaType: null, body);
        return faults.Select(fault => $"{route}: request {fault}");
    }

    private JsonNode OperationOf(string route)
    {
        var parts = route.Split(' ');
        return _validator.Root["paths"]![$"{AdminEndpoints.Prefix}/{parts[1]}"]![parts[0].ToLowerInvariant()]!;
    }

    private IReadOnlyList<string> FaultsOf(JsonNode documented, string? mediaType, string body)
    {
        var content = documented["content"].Members().ToList();
        if (content.Count == 0)
        {
            return body.Length == 0 ? [] : ["has a body that is not documented"];
        }

        var (name, media) = content.Find(one => mediaType is null || one.Name == mediaType);
        if (media is null)
        {
            return [$"has the media type {mediaType}"];
        }

        var isJson = name.EndsWith("json", StringComparison.Ordinal);
        return isJson ? _validator.Check(JsonNode.Parse(body), media["schema"]!) : [];
    }
}
