using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;

namespace MailCluster.Admin.Http.WriteBack;

/// <summary>The fields of a resource's GET response and of its PUT request.</summary>
internal sealed class ResourceShape(WriteBackRule rule, JsonSerializerOptions json, Type response, Type? request)
{
    private readonly JsonTypeInfo? _request = request is null ? null : json.GetTypeInfo(request);

    public JsonTypeInfo Response { get; } = json.GetTypeInfo(response);

    public static JsonPropertyInfo? FindField(JsonTypeInfo? type, string name) => type?.Properties.FirstOrDefault(
        field => field.Get is not null && field.Name.Equals(name, StringComparison.OrdinalIgnoreCase));

    /// <summary>Returns the field's name as the request spells it, or null if the request does not have it.</summary>
    public string? FindRequestField(string name)
    {
        var found = FindField(_request, name)?.Name;
        return found == rule.Marker ? null : found;
    }

    public bool IsResponse(JsonObject body)
    {
        if (rule.IsResponse is { } decide)
        {
            return decide(body);
        }

        if (rule.Marker is { } marker)
        {
            return body.ContainsKey(marker);
        }

        return body.Any(field => FindField(Response, field.Key) is not null && FindRequestField(field.Key) is null);
    }
}
