using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using MailCluster.Frontend.Tests.Support;
using MailKit.Security;
using Microsoft.AspNetCore.WebUtilities;
using Xunit;

namespace MailCluster.Frontend.Tests.Access.Webmail;

public sealed class WebmailClusterNode() : ManagedNode(isCluster: true)
{
    protected override void Configure(Dictionary<string, string> settings)
    {
        settings["Web:Bindings:0:Name"] = "web";
        settings["Web:Bindings:0:Tls"] = "Implicit";
        settings["Console:WebmailUrl"] = "https://webmail.example.test/";
    }
}

/// <summary>Plays the browser and Roundcube against two nodes, as a load balancer would spread them.</summary>
public sealed partial class PostgresWebmailTests(WebmailClusterNode node) : IClassFixture<WebmailClusterNode>
{
    private const string Verifier = "the verifier of this browser";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_ticket_works_once_in_a_cluster_and_its_password_works_on_every_node_until_the_logout()
    {
        var ann = $"ann@{await node.AddTenantAsync()}";
        await using var other = await node.StartAsync("b");
        RunningNode[] nodes = [node.Running, other];
        using var first = ClientOf(node.Running);
        using var second = ClientOf(other);
        var ticket = await GetTicketAsync(first, ann);
        (string, string)[] proof = [("ticket", ticket), ("verifier", Verifier)];

        var answers = await Task.WhenAll(
            PostAsync(first, "api/webmail/ticket", proof), PostAsync(second, "api/webmail/ticket", proof));

        var user = JsonNode.Parse(Assert.Single(answers, static one => one.Status == HttpStatusCode.OK).Body)!;
        var password = (string)user["password"]!;
        foreach (var one in nodes)
        {
            using var imap = await node.LogInAsync(ann, password, one);
            Assert.True(imap.IsAuthenticated);
        }

        await PostAsync(second, "api/webmail/logout", ("account", (string)user["account"]!), ("password", password));
        foreach (var one in nodes)
        {
            await Assert.ThrowsAsync<AuthenticationException>(() => node.LogInAsync(ann, password, one));
        }
    }

    private static HttpClient ClientOf(RunningNode running)
    {
        var endpoint = running.Node.Listeners.First(static one => one.Binding == "web").Endpoint;
        var handler = new HttpClientHandler
        {
            AllowAutoRedirect = false,
            UseProxy = false,
            ServerCertificateCustomValidationCallback = (_, _, _, _) => true,
        };
        return new(handler) { BaseAddress = new($"https://{endpoint}/console/") };
    }

    private static async Task<string> GetTicketAsync(HttpClient browser, string user)
    {
        var token = FormToken().Match(await browser.GetStringAsync("login", Cancelled)).Groups[1].Value;
        await PostAsync(
            browser, "login?do=login", ("token", token), ("name", user), ("password", ManagedNode.Password));
        var challenge = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(Verifier)));
        using var redirect = await browser.GetAsync($"webmail?challenge={challenge}", Cancelled);
        return QueryHelpers.ParseQuery(redirect.Headers.Location!.Query)["_ticket"].ToString();
    }

    private static async Task<(HttpStatusCode Status, string Body)> PostAsync(
        HttpClient client, string path, params (string Name, string Value)[] fields)
    {
        using var form = new FormUrlEncodedContent(fields.ToDictionary());
        using var answer = await client.PostAsync(path, form, Cancelled);
        return (answer.StatusCode, await answer.Content.ReadAsStringAsync(Cancelled));
    }

    [GeneratedRegex("name=\"token\" value=\"([^\"]*)")]
    private static partial Regex FormToken();
}
