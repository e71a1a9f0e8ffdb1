using System.Text.Json.Nodes;

namespace MailCluster.Admin.Http.WriteBack;

/// <summary>A request to a route of the resource that is being written back.</summary>
internal sealed record RouteCall(string Method, JsonObject? Body = null)
{
    /// <summary>Only reads the resource, for an edit that turns out to change nothing.</summary>
    public static readonly RouteCall Get = new(HttpMethods.Get);

    /// <summary>Derives the pattern of the route from that of the resource. Null means the same pattern.</summary>
    public Func<string, string>? Pattern { get; init; }

    /// <summary>The call that follows if this one succeeds.</summary>
    public RouteCall? Next { get; init; }

    public static RouteCall Put(JsonObject? body = null) => new(HttpMethods.Put, body);

    public static RouteCall Patch(JsonObject body) => new(HttpMethods.Patch, body);
}
