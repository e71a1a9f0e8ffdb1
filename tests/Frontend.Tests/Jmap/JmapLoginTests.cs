using System.Net;
using System.Text.Json.Nodes;
using MailCluster.Frontend.Wiring;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Frontend.Tests.Jmap;

[Collection(nameof(JmapNode))]
public sealed class JmapLoginTests(JmapNode node)
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task App_password_works_as_a_bearer_token_until_it_is_revoked()
    {
        using var user = await node.NewUserAsync();
        var made = await node.AdminAsync("POST", $"users/{user.Address}/app-passwords", new { name = "script" });
        var token = (string)JsonNode.Parse(made)!["jmapToken"]!;
        foreach (var wrong in (string[])[token + "~", File.ReadAllText(node.Running.TokenFile).Trim()])
        {
            user.Http.DefaultRequestHeaders.Authorization = new("Bearer", wrong);
            Assert.Equal(HttpStatusCode.Unauthorized, await StatusAsync(user));
        }

        user.Http.DefaultRequestHeaders.Authorization = new("Bearer", token);
        Assert.Equal(HttpStatusCode.OK, await StatusAsync(user));
        await node.AdminAsync("DELETE", $"users/{user.Address}/app-passwords/script");
        Assert.Equal(HttpStatusCode.Unauthorized, await StatusAsync(user));
    }

    [Theory]
    [InlineData("jmap", "imap", false)]
    [InlineData("imap", "pop3", false)]
    [InlineData("imap", "jmap", true)]
    [InlineData("dav", "pop3", true)]
    public async Task Switch_is_off_with_imap_unless_it_is_turned_on(string off, string on, bool works)
    {
        using var user = await node.NewUserAsync();
        var path = $"users/{user.Address}/switches";
        await node.AdminAsync("PATCH", path, new { off = new[] { off }, on = new[] { on } });

        Assert.Equal(works ? HttpStatusCode.OK : HttpStatusCode.Forbidden, await StatusAsync(user));
        var shown = JsonNode.Parse(await node.AdminAsync("GET", path))!["items"]!.AsArray();
        Assert.Equal(works, (bool)shown.Single(static one => (string?)one!["name"] == "jmap")!["isOn"]!);
    }

    [Theory]
    [InlineData("pop3", false)]
    [InlineData("jmap", true)]
    public async Task Shared_folder_of_an_owner_without_imap_needs_the_owners_jmap(string on, bool works)
    {
        using var owner = await node.NewUserAsync();
        using var reader = await node.NewUserAsync();
        var path = $"users/{owner.Address}";
        var share = new { kind = "folder", name = "INBOX", grantee = reader.Address };
        await node.AdminAsync("POST", $"{path}/shares", share);
        await node.AdminAsync("PATCH", $"{path}/switches", new { off = (string[])["imap"], on = new[] { on } });

        Assert.Equal(works, (await reader.ConnectAsync()).Session["accounts"]![owner.AccountId] is not null);
        var received = JsonNode.Parse(await node.AdminAsync("GET", $"users/{reader.Address}/received-shares"))!;
        Assert.Equal(works, (bool)received["items"]![0]!["isAvailable"]!);
    }

    [Theory]
    [InlineData("OPTIONS", "/.well-known/jmap", JmapNode.Webmail, 204)]
    [InlineData("OPTIONS", "/jmap/upload/A1", JmapNode.Webmail, 204)]
    [InlineData("GET", "/.well-known/jmap", JmapNode.Webmail, 401)]
    [InlineData("OPTIONS", "/jmap/api", JmapNode.Webmail + ".example.net", 204)]
    public async Task Only_a_listed_origin_may_read_responses(string method, string path, string origin, int status)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = node.Url };
        using var request = new HttpRequestMessage(new(method), path)
        {
            Headers = { { "Origin", origin }, { "Access-Control-Request-Method", "POST" } },
        };
        using var response = await http.SendAsync(request, Cancelled);

        Assert.Equal(status, (int)response.StatusCode);
        Assert.Equal(origin == JmapNode.Webmail, response.Headers.Contains("Access-Control-Allow-Origin"));
        Assert.False(response.Headers.Contains("Access-Control-Allow-Credentials"));
    }

    [Fact]
    public async Task Session_and_client_settings_have_absolute_urls()
    {
        using var user = await node.NewUserAsync();
        var settings = JsonNode.Parse(await node.AdminAsync("GET", $"users/{user.Address}/client-settings"))!;

        Assert.Equal($"{node.Url}jmap/api", (string?)user.Session["apiUrl"]);
        Assert.Matches(@"^https://[^/]+/\.well-known/jmap$", (string?)settings["jmapUrl"]);
        Assert.Contains(PublicServices.HostsOf(node.Running.Node.Options).Services, static one => one.Name == "jmap");
    }

    [Theory]
    [InlineData("Jmap:Enabled", HttpStatusCode.NotFound)]
    [InlineData("Jmap:AllowPlainHttp", HttpStatusCode.Forbidden)]
    public async Task Jmap_is_off_and_needs_https_by_default(string unset, HttpStatusCode expected)
    {
        await using var other = new JmapNode();
        other.Running.Settings.Remove(unset);
        await other.InitializeAsync();

        Assert.Equal(expected, (await Assert.ThrowsAsync<HttpRequestException>(() => other.NewUserAsync())).StatusCode);
    }

    private static async Task<HttpStatusCode> StatusAsync(JmapClient user)
    {
        using var response = await user.Http.GetAsync("/jmap/session", Cancelled);
        return response.StatusCode;
    }
}
