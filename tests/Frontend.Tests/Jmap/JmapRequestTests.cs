using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Jmap.Core;
using Xunit;

namespace MailCluster.Frontend.Tests.Jmap;

/// <summary>The rules of RFC 8620 §3 and §5.3 that all methods share.</summary>
[Collection(nameof(JmapNode))]
public sealed class JmapRequestTests(JmapNode node)
{
    private const string Using = "\"using\": [\"urn:ietf:params:jmap:core\"]";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("", "notJSON")]
    [InlineData("{\"using\": [], \"methodCalls\": []} x", "notJSON")]
    [InlineData("{\"using\": [], \"methodCalls\": [[\"a\", {\"b\": 1, \"b\": 2}, \"c\"]]}", "notJSON")]
    [InlineData("{\"using\": [\"\\ud800\"], \"methodCalls\": []}", "notJSON")]
    [InlineData("null", "notRequest")]
    [InlineData("{\"methodCalls\": []}", "notRequest")]
    [InlineData("{\"using\": [], \"methodCalls\": [[\"Core/echo\", [], \"c\"]]}", "notRequest")]
    [InlineData("{\"using\": [], \"methodCalls\": [], \"createdIds\": {\"a\": 1}}", "notRequest")]
    [InlineData("{\"using\": [], \"methodCalls\": [], \"createdIds\": {\"a\": \"no id\"}}", "notRequest")]
    [InlineData("{\"using\": [\"urn:other\"], \"methodCalls\": []}", "unknownCapability")]
    public async Task Malformed_request_gets_its_problem_type(string body, string type)
    {
        using var user = await node.NewUserAsync();
        using var response = await user.PostAsync(body);

        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
        Assert.Equal("application/problem+json", response.Content.Headers.ContentType?.MediaType);
        Assert.Equal($"urn:ietf:params:jmap:error:{type}", (string?)(await ReadAsync(response))["type"]);
    }

    [Fact]
    public async Task Request_at_the_published_limits_works_and_one_past_them_names_the_limit()
    {
        using var user = await node.NewUserAsync();
        var limits = user.Session["capabilities"]![Capability.Core]!;
        foreach (var excess in (int[])[0, 1])
        {
            var calls = Enumerable.Repeat("[\"Core/echo\", {}, \"c\"]", (int)limits["maxCallsInRequest"]! + excess);
            using var many = await user.PostAsync($"{{{Using}, \"methodCalls\": [{string.Join(',', calls)}]}}");
            using var large = await user.PostAsync(
                $"{{{Using}, \"methodCalls\": []}}".PadRight((int)limits["maxSizeRequest"]! + excess));

            Assert.Equal((excess == 0, excess == 0), (many.IsSuccessStatusCode, large.IsSuccessStatusCode));
            Assert.Equal(excess == 0 ? null : "maxCallsInRequest", (string?)(await ReadAsync(many))["limit"]);
            Assert.Equal(excess == 0 ? null : "maxSizeRequest", (string?)(await ReadAsync(large))["limit"]);
        }
    }

    [Fact]
    public async Task Too_many_concurrent_requests_are_refused_only_for_their_user()
    {
        using var user = await node.NewUserAsync();
        using var other = await node.NewUserAsync();
        List<TcpClient> open = [];
        while (open.Count < (int)user.Session["capabilities"]![Capability.Core]!["maxConcurrentRequests"]!)
        {
            open.Add(new(node.Url.Host, node.Url.Port));
            await open[^1].GetStream().WriteAsync(
                Encoding.ASCII.GetBytes(
                    "POST /jmap/api HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 900000\r\n"
                    + $"Authorization: {user.Http.DefaultRequestHeaders.Authorization}\r\n"
                    + "Expect: 100-continue\r\n\r\n"),
                Cancelled);
            await open[^1].GetStream().ReadExactlyAsync(new byte["HTTP/1.1 100".Length], Cancelled);

            // This keeps the request above the listener's minimum speed for minutes.
            await open[^1].GetStream().WriteAsync(new byte[100_000], Cancelled);
        }

        using var refused = await user.PostAsync("{}");
        Assert.Equal("maxConcurrentRequests", (string?)(await ReadAsync(refused))["limit"]);
        Assert.Equal(1, (int)(await other.CallAsync("Core/echo", new { a = 1 }))["a"]!);
        open.ForEach(static one => one.Dispose());
    }

    [Theory]
    [InlineData("/list/*/ids", "[1,2,3]")]
    [InlineData("/list/1/ids/0", "3")]
    [InlineData("/a~1~0", "null")]
    [InlineData("/empty/*/ids", "[]")]
    [InlineData("/list/01", null)]
    [InlineData("/list/2", null)]
    [InlineData("/list/*/other", null)]
    [InlineData("list", null)]
    public async Task Result_reference_follows_its_path(string path, string? expected)
    {
        using var user = await node.NewUserAsync();
        var responses = await user.SendAsync(
            ("Core/echo", """{ "list": [{ "ids": [1, 2] }, { "ids": [3] }], "a/~": null, "empty": [] }"""),
            ("Core/echo", $$"""{ "#x": { "resultOf": "0", "name": "Core/echo", "path": "{{path}}" } }"""));

        Assert.StartsWith(
            expected is null ? "{\"type\":\"invalidResultReference\"" : $"{{\"x\":{expected}}}",
            responses[1]![1]!.ToJsonString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task References_that_multiply_a_response_end_with_an_error()
    {
        using var user = await node.NewUserAsync();
        var calls = Enumerable.Range(0, 10).Select(call => ("Core/echo", (object)Enumerable.Range(0, 32).ToDictionary(
            key => $"#k{key}", _ => new { resultOf = $"{call}", name = "Core/echo", path = "" })));
        var responses = await user.SendAsync([("Core/echo", new { text = new string('x', 100_000) }), .. calls]);

        Assert.Equal("Core/echo", (string?)responses[1]![0]);
        Assert.Equal("requestTooLarge", (string?)responses[2]![1]!["type"]);
    }

    [Fact]
    public async Task Method_needs_its_capability_and_later_calls_still_run()
    {
        using var user = await node.NewUserAsync();
        using var response = await user.PostAsync("\uFEFF" + $$"""
            { {{Using}}, "createdIds": { "k": "F1" },
              "methodCalls": [["Mailbox/get", {}, "a"], ["Core/echo", {}, "b"]] }
            """);
        var json = await ReadAsync(response);

        Assert.Equal("unknownMethod", (string?)json["methodResponses"]![0]![1]!["type"]);
        Assert.Equal("[\"Core/echo\",{},\"b\"]", json["methodResponses"]![1]!.ToJsonString());
        Assert.Equal("F1", (string?)json["createdIds"]!["k"]);
        Assert.Equal((string?)user.Session["state"], (string?)json["sessionState"]);
    }

    [Theory]
    [InlineData("""{"a/b": null, "a/c~1d": 2, "e": [2], "f": null}""", """{"a":{"c/d":2},"e":[2]}""")]
    [InlineData("""{"a": {}, "a/b": 1}""", "invalidPatch")]
    [InlineData("""{"e/0": 1}""", "invalidPatch")]
    [InlineData("""{"f/g": 1}""", "invalidPatch")]
    [InlineData("""{"a/~2": 1}""", "invalidPatch")]
    public void Patch_changes_only_paths_that_lead_through_objects(string patch, string expected)
    {
        var result = JsonPatch.Apply(
            JsonNode.Parse("""{"a": {"b": 1}, "e": [1]}""")!.AsObject(), JsonNode.Parse(patch)!.AsObject());

        Assert.Equal(expected, result.Error?.Type ?? result.Value!.ToJsonString());
    }

    private static async Task<JsonNode> ReadAsync(HttpResponseMessage response) =>
        JsonNode.Parse(await response.Content.ReadAsStringAsync(Cancelled))!;
}
