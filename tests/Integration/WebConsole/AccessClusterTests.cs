using System.Net;
using System.Text.Json;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.WebConsole;

/// <summary>A code used or a token revoked on one node is refused on the other.</summary>
[Trait("Group", "console")]
[Collection(nameof(Serial))]
[Trait("Tier", "drill")]
public sealed class AccessClusterTests
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_used_code_a_revoked_token_and_the_main_password_are_refused_by_every_node()
    {
        await using ConsoleSite site = new(nodes: 2);
        (Node first, Node second) = (site.Cluster.Any(0)!, site.Cluster.Any(1)!);
        Assert.NotEqual(first.Http, second.Http);
        ConsoleTenant tenant = await site.AddTenantAsync();
        JsonElement device =
            await site.ApiAsync(HttpMethod.Post, $"users/{tenant.User}/app-passwords", new { name = "phone" });
        Assert.True(LogsIn(second, tenant.User, ConsoleTenant.Password));
        using ConsoleClient one = await ConsoleClient.OfAsync(tenant, Who.User);
        string secret = SecondFactorTests.SecretOf((await one.GetAsync("/account/second-factor?add=app")).Text);
        await one.PostAsync(
            "/account/second-factor", "app", $"secret={secret}&code={SecondFactorTests.CodeOf(secret)}");

        using ConsoleClient left = new(ConsoleSite.UrlOf(first)), right = new(ConsoleSite.UrlOf(second));
        await Task.WhenAll(left.LogInAsync(tenant.User), right.LogInAsync(tenant.User));
        string code = $"code={SecondFactorTests.CodeOf(secret, isNext: true)}";
        Answer[] answers = await Task.WhenAll(
            left.PostAsync("/login/second-step", "code", code), right.PostAsync("/login/second-step", "code", code));

        Assert.Equal([303, 422], answers.Select(answer => answer.Status).Order());
        Assert.True(SpinWait.SpinUntil(() => !LogsIn(second, tenant.User, ConsoleTenant.Password), 60_000));
        Assert.True(LogsIn(second, tenant.User, device.GetProperty("password").GetString()!));

        JsonElement token = await site.ApiAsync(HttpMethod.Post, "tokens", new { name = "billing" });
        using HttpClient api = new() { BaseAddress = new Uri($"http://{second.Endpoint("web")}/admin/v1/") };
        api.DefaultRequestHeaders.Authorization = new("Bearer", token.GetProperty("token").GetString());
        await api.GetStringAsync("tenants", Cancelled);
        await site.ApiAsync(HttpMethod.Delete, "tokens/billing");
        Assert.Equal(HttpStatusCode.Unauthorized, (await api.GetAsync("tenants", Cancelled)).StatusCode);

        string node = (await site.ApiAsync("cluster")).GetProperty("nodes")[1].GetProperty("name").GetString()!;
        await site.ApiAsync(HttpMethod.Post, $"cluster/nodes/{node}/drain");
        JsonElement entry = (await site.ApiAsync("audit?action=node")).GetProperty("items")[0];
        Assert.Equal(node, entry.GetProperty("target").GetString());
    }

    private static bool LogsIn(Node node, string user, string password) => Tool.Try(
        "curl", null, "--silent", "--insecure", "--noproxy", "*", "--user", $"{user}:{password}",
        $"imaps://{node.Endpoint("imaps")}/").ExitCode == 0;
}
