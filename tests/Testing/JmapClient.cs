using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace MailCluster.Testing;

/// <summary>A JMAP client. Arguments are anonymous objects, dictionaries, JSON nodes or JSON text.</summary>
public sealed class JmapClient(Uri server, string address, string password, HttpMessageHandler? handler = null)
    : IDisposable
{
    public HttpClient Http { get; } = new(handler ?? new SocketsHttpHandler { UseProxy = false })
    {
        BaseAddress = server,
        DefaultRequestHeaders =
        {
            Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{address}:{password}"))),
        },
    };

    public string Address => address;

    public JsonNode Session { get; private set; } = new JsonObject();

    /// <summary>The user's own account, which is used by each call that names no other.</summary>
    public string AccountId { get; private set; } = "";

    public static string[] Texts(JsonNode? array) => [.. array!.AsArray().Select(static one => (string)one!)];

    /// <summary>Reads the session, or reads it again.</summary>
    public async Task<JmapClient> ConnectAsync()
    {
        Session = await ReadAsync(await Http.GetAsync("/.well-known/jmap"));
        AccountId = Session["accounts"]!.AsObject().First().Key;
        return this;
    }

    /// <summary>Returns "methodResponses". The calls have the ids "0", "1" and so on.</summary>
    public async Task<JsonArray> SendAsync(params (string Method, object Arguments)[] calls)
    {
        var request = new
        {
            @using = Session["capabilities"]!.AsObject().Select(static one => one.Key),
            methodCalls = calls.Select((call, index) => new object[] { call.Method, Complete(call), $"{index}" }),
        };
        return (await ReadAsync(await PostAsync(JsonSerializer.Serialize(request))))["methodResponses"]!.AsArray();
    }

    /// <summary>Returns the arguments of the response. Throws if it is an error.</summary>
    public async Task<JsonNode> CallAsync(string method, object? arguments = null)
    {
        var response = (await SendAsync((method, arguments ?? "{}")))[0]!;
        return (string?)response[0] == method ? response[1]!
            : throw new InvalidOperationException($"{method} failed: {response.ToJsonString()}");
    }

    /// <summary>Returns the type of the method's error, or else the whole response.</summary>
    public async Task<string> ErrorAsync(string method, object? arguments = null)
    {
        var response = (await SendAsync((method, arguments ?? "{}")))[0]!;
        return (string?)response[0] == "error" ? (string)response[1]!["type"]! : response.ToJsonString();
    }

    public async Task<HttpResponseMessage> PostAsync(string json)
    {
        using var content = new StringContent(json, Encoding.UTF8, "application/json");
        return await Http.PostAsync("/jmap/api", content);
    }

    /// <summary>Returns the blob's id.</summary>
    public async Task<string> UploadAsync(byte[] data, string type = "message/rfc822", string? account = null)
    {
        using var content = new ByteArrayContent(data) { Headers = { ContentType = new(type) } };
        var blob = await ReadAsync(await Http.PostAsync($"/jmap/upload/{account ?? AccountId}", content));
        return (string)blob["blobId"]!;
    }

    public Task<HttpResponseMessage> DownloadAsync(string blob, string? account = null) =>
        Http.GetAsync($"/jmap/download/{account ?? AccountId}/{blob}/file?type=application%2Foctet-stream");

    /// <summary>Returns the id of the Mailbox with this role or name.</summary>
    public async Task<string> FolderAsync(string roleOrName, string? account = null) =>
        (string)(await CallAsync("Mailbox/get", new { accountId = account ?? AccountId }))["list"]!.AsArray()
            .Single(one => (string?)one!["role"] == roleOrName || (string?)one["name"] == roleOrName)!["id"]!;

    public void Dispose() => Http.Dispose();

    private static async Task<JsonNode> ReadAsync(HttpResponseMessage response)
    {
        using (response)
        {
            var text = await response.Content.ReadAsStringAsync();
            return response.IsSuccessStatusCode ? JsonNode.Parse(text)!
                : throw new HttpRequestException(text, null, response.StatusCode);
        }
    }

    private JsonObject Complete((string Method, object Arguments) call)
    {
        var arguments =
            JsonNode.Parse(call.Arguments as string ?? JsonSerializer.Serialize(call.Arguments))!.AsObject();
        if (call.Method.Split('/')[0] is not ("Core" or "PushSubscription"))
        {
            arguments.TryAdd("accountId", AccountId);
        }

        return arguments;
    }
}
