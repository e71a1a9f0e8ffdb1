using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Xunit;

namespace MailCluster.Integration.WebConsole;

/// <summary>Tests that limits and revocations also hold for slow requests and for logins that share a name.</summary>
[Trait("Group", "console")]
public sealed class ConsoleGuardTests(ConsoleSite site) : IClassFixture<ConsoleSite>
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_login_to_a_mailbox_does_not_clear_the_failures_of_an_administrator_with_its_name()
    {
        await using ConsoleSite own = new(settings => settings.Root["Accounts"]!["MaxLogonFailuresPerUser"] = 4);
        ConsoleTenant tenant = await own.AddTenantAsync();
        await own.ApiAsync(
            HttpMethod.Post, "administrators",
            new { name = tenant.User, password = "another one", tenant = tenant.Name });
        using ConsoleClient client = new(own.Url);
        for (int attempt = 0; attempt < 4; attempt++)
        {
            await client.LogInAsync(tenant.User);
            Assert.Equal(422, (await client.TryLogInAsync(tenant.User, "guess")).Status);
        }

        Assert.Equal(429, (await client.TryLogInAsync(tenant.User, "another one")).Status);
    }

    [Fact]
    public async Task A_tenant_sees_a_wrong_second_factor_of_its_user_in_the_trace()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        using ConsoleClient user = await ConsoleClient.OfAsync(tenant, Who.User);
        using ConsoleClient admin = await ConsoleClient.OfAsync(tenant, Who.Admin);

        await user.PostAsync("/login/second-step", "code", "code=123456");

        site.Node.WaitUntilIdle();
        Answer trace = await admin.GetAsync(tenant.Fill("/trace?q={user}"));
        Assert.Contains("wrong second factor", trace.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_form_that_arrives_after_its_administrator_was_removed_changes_nothing()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        using ConsoleClient admin = await ConsoleClient.OfAsync(tenant, Who.Admin);
        using HeldRequest held = await HoldFormAsync(admin, "/tokens?do=add", "name=kept-back");

        await site.ApiAsync(HttpMethod.Delete, $"administrators/admin@{tenant.Domain}");

        Assert.Contains("Location: /console/login", await held.FinishAsync(), StringComparison.Ordinal);
        Assert.DoesNotContain("kept-back", (await site.ApiAsync("tokens")).ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_slow_uploads_of_one_tenant_leave_room_for_others()
    {
        using ConsoleClient slow = await ConsoleClient.OfAsync(await site.AddTenantAsync(), Who.Admin);
        ConsoleTenant other = await site.AddTenantAsync();
        using ConsoleClient admin = await ConsoleClient.OfAsync(other, Who.Admin);
        byte[] file = Encoding.UTF8.GetBytes($"address\nnew@{other.Domain}\n");
        using HeldRequest first = await HoldFormAsync(slow, "/users/import?do=preview", "");
        using HeldRequest second = await HoldFormAsync(slow, "/users/import?do=preview", "");

        Assert.Equal(429, (await slow.UploadAsync("/users/import", "preview", file)).Status);
        Assert.Equal(200, (await admin.UploadAsync("/users/import", "preview", file)).Status);
    }

    [Fact]
    public async Task The_session_cookie_is_secure_behind_a_proxy_that_does_not_pass_the_scheme_on()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        using ConsoleClient client = await ConsoleClient.OfAsync(tenant, Who.Anonymous);
        using HeldRequest login = await HoldFormAsync(
            client, "/login?do=login", tenant.Fill("name={user}&password={password}"), "https");

        Assert.Matches("mailcluster_session=.*; secure", await login.FinishAsync());
    }

    [Fact]
    public async Task An_api_request_cannot_be_held_back_until_its_token_is_revoked()
    {
        JsonElement token = await site.ApiAsync(HttpMethod.Post, "tokens", new { name = "slow" });
        using HeldRequest held = await HeldRequest.BeginAsync(
            new(new(site.Url), "/admin/v1/tokens"),
            $"Authorization: Bearer {token.GetProperty("token")}\r\nContent-Type: application/json", "{}");

        Assert.StartsWith("HTTP/1.1 408", await held.ReadHeadAsync(), StringComparison.Ordinal);
    }

    private static Task<HeldRequest> HoldFormAsync(
        ConsoleClient client, string page, string fields, string scheme = "http")
    {
        Uri url = new(client.Url + page);
        return HeldRequest.BeginAsync(
            url,
            $"Cookie: {client.Cookies.GetCookieHeader(url)}\r\nOrigin: {scheme}://{url.Authority}\r\n"
                + "Content-Type: application/x-www-form-urlencoded",
            $"&token={Uri.EscapeDataString(client.Token)}&{fields}");
    }

    /// <summary>A POST request that the node has begun to read, and whose end has not been sent.</summary>
    private sealed class HeldRequest(TcpClient connection, string end) : IDisposable
    {
        /// <summary>After this many bytes, Kestrel's default rate allows a pause of four minutes.</summary>
        private const int Padding = 60_000;

        private readonly StreamReader _reader = new(connection.GetStream());

        public static async Task<HeldRequest> BeginAsync(Uri url, string headers, string end)
        {
            HeldRequest held = new(new TcpClient(url.Host, url.Port), end);
            await held.SendAsync(
                $"POST {url.PathAndQuery} HTTP/1.1\r\nHost: {url.Authority}\r\n{headers}\r\n"
                + $"Content-Length: {Padding + end.Length}\r\nExpect: 100-continue\r\n\r\n");
            Assert.StartsWith("HTTP/1.1 100", await held.ReadHeadAsync(), StringComparison.Ordinal);
            await held.SendAsync((end[0] == '{' ? "" : "padding=").PadRight(Padding));
            return held;
        }

        public async Task<string> FinishAsync()
        {
            await SendAsync(end);
            return await ReadHeadAsync();
        }

        public async Task<string> ReadHeadAsync()
        {
            List<string> lines = [];
            while (await _reader.ReadLineAsync(Cancelled).AsTask().WaitAsync(TimeSpan.FromMinutes(2), Cancelled)
                is { Length: > 0 } line)
            {
                lines.Add(line);
            }

            return string.Join('\n', lines);
        }

        public void Dispose()
        {
            _reader.Dispose();
            connection.Dispose();
        }

        private ValueTask SendAsync(string text) =>
            connection.GetStream().WriteAsync(Encoding.ASCII.GetBytes(text), Cancelled);
    }
}
