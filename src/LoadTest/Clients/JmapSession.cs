using System.Text.Json.Nodes;
using MailCluster.LoadTest.Measuring;

namespace MailCluster.LoadTest.Clients;

/// <summary>Makes JMAP requests (RFC 8620). After the first failure, it sends nothing more.</summary>
internal sealed class JmapSession(HttpConnection http)
{
    private const string Mail = "urn:ietf:params:jmap:mail";

    private string _account = "";
    private string _api = "";
    private string _download = "";

    public Outcome Outcome { get; private set; }

    public async ValueTask OpenAsync()
    {
        Outcome = await http.SendAsync(Stage.Login, "/.well-known/jmap");
        Outcome = http.Location is { } moved ? await http.SendAsync(Stage.Login, PathOf(moved)) : Outcome;
        if (Outcome.IsDone)
        {
            var session = JsonNode.Parse(http.Body);
            _account = $"{session?["primaryAccounts"]?[Mail]}";
            (_api, _download) = (PathOf($"{session?["apiUrl"]}"), PathOf($"{session?["downloadUrl"]}"));
        }
    }

    /// <summary>Returns the arguments of the last response, or null after a failure. A call's id is its name.</summary>
    /// <param name="calls">The arguments are JSON text without the braces and the account.</param>
    public async ValueTask<JsonNode?> CallAsync(Stage stage, params (string Name, string Arguments)[] calls)
    {
        var list = calls.Select(
            call => $$"""["{{call.Name}}", {"accountId": "{{_account}}", {{call.Arguments}} }, "{{call.Name}}"]""");
        Outcome = !Outcome.IsDone ? Outcome : await http.SendAsync(
            stage, _api,
            $$"""{"using": ["urn:ietf:params:jmap:core", "{{Mail}}"], "methodCalls": [{{string.Join(',', list)}}]}""");
        if (!Outcome.IsDone)
        {
            return null;
        }

        if (JsonNode.Parse(http.Body)?["methodResponses"] is JsonArray responses && responses.Count == calls.Length
            && responses.All(static one => one is JsonArray and [_, { } result, _] && (string?)one[0] != "error"
                && result["notUpdated"] is not JsonObject { Count: > 0 }))
        {
            return responses[^1]![1];
        }

        Outcome = Outcome.Refused(stage, Outcome.MethodError);
        return null;
    }

    /// <summary>Returns true if the connection's body now is the message.</summary>
    public async ValueTask<bool> DownloadAsync(string blob)
    {
        var path = _download.Replace("{accountId}", _account, StringComparison.Ordinal)
            .Replace("{blobId}", blob, StringComparison.Ordinal).Replace("{name}", "mail.eml", StringComparison.Ordinal)
            .Replace("{type}", "message%2Frfc822", StringComparison.Ordinal);
        Outcome = Outcome.IsDone ? await http.SendAsync(Stage.Fetch, path) : Outcome;
        return Outcome.IsDone;
    }

    /// <summary>Drops the host, because a run connects only to its targets.</summary>
    private static string PathOf(string url) => url.Split('/', 4) is [_, "", _, var path] ? "/" + path : url;
}
