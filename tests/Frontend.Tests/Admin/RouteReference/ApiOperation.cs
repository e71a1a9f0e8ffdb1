using System.Text.Json.Nodes;

namespace MailCluster.Frontend.Tests.Admin.RouteReference;

/// <summary>One operation of the OpenAPI document.</summary>
internal sealed record ApiOperation(string Method, string Path, JsonObject Definition)
{
    private static readonly string[] Methods = ["get", "post", "put", "patch", "delete"];

    public string Tag => (string)Definition["tags"]![0]!;

    public string Heading => $"{Method} {Path}";

    /// <summary>Returns the operations in the order of their paths.</summary>
    public static IEnumerable<ApiOperation> AllOf(JsonNode document) =>
        from path in document["paths"]!.AsObject().OrderBy(path => path.Key, StringComparer.Ordinal)
        from method in path.Value!.AsObject().OrderBy(method => Array.IndexOf(Methods, method.Key))
        select new ApiOperation(method.Key.ToUpperInvariant(), path.Key, method.Value!.AsObject());
}
