using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using MailCluster.Actors.Collections;
using MailCluster.Frontend.Tests.Support;
using Microsoft.AspNetCore.WebUtilities;
using Xunit;

namespace MailCluster.Frontend.Tests.Access.SingleSignOn;

[Collection(nameof(SqliteSignOnNode))]
public sealed class SqliteProviderLoginTests(SqliteSignOnNode node) : ProviderLoginSuite(node);

[Collection(nameof(PostgresSignOnNode))]
public sealed class PostgresProviderLoginTests(PostgresSignOnNode node) : ProviderLoginSuite(node);

/// <summary>Plays the browser's part of console logins.</summary>
public abstract partial class ProviderLoginSuite(SignOnNode node) : IAsyncLifetime
{
    private readonly HttpClient _browser = new(new SocketsHttpHandler()) { BaseAddress = new(node.Web, "console/") };
    private TestProvider _provider = null!;
    private string _domain = "";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private string Ann => $"ann@{_domain}";

    public async ValueTask InitializeAsync() =>
        _domain = await node.AddTenantAsync(_provider = await TestProvider.StartAsync());

    public async ValueTask DisposeAsync()
    {
        _browser.Dispose();
        await _provider.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    [Fact]
    public async Task A_code_and_a_state_work_once_in_their_own_browser_and_at_their_own_redirect_URI()
    {
        var first = await AuthorizeAsync(_provider, Ann, Ann);
        using var otherClient = new HttpClient();
        using var elsewhere = await otherClient.GetAsync(first, Cancelled);
        Assert.Equal(HttpStatusCode.Forbidden, elsewhere.StatusCode);
        await ExpectAsync("begun in another browser", first.Replace("?", "9?", StringComparison.Ordinal));
        await ExpectAsync("begun in another browser", first + "x");
        await ExpectAsync("Mailbox user", first);
        await ExpectAsync("this login was used", first);

        var second = await AuthorizeAsync(_provider, Ann, Ann);
        await ExpectAsync("refused the code", first.Split("&state")[0] + "&state" + second.Split("&state")[1]);
        await ExpectAsync("not from the provider", await AuthorizeAsync(_provider, Ann, Ann) + "&iss=https://x.test");
    }

    [Theory]
    [InlineData("""{"nonce":"another"}""", "belongs to another login")]
    [InlineData("""{"aud":"mail"}""", "another audience")]
    [InlineData("""{"aud":["console","app"],"azp":"app"}""", "another audience")]
    [InlineData("""{"email_verified":"false"}""", "no verified address")]
    [InlineData("""{"email":"<b>@far.test"}""", "&lt;b&gt;@far.test is not in a domain")]
    public async Task A_wrong_ID_token_is_refused(string changes, string reason)
    {
        await ExpectAsync(reason, await AuthorizeAsync(_provider, Ann, Ann, changes));

        Assert.Contains("<h1>Log in</h1>", await GetAsync("user"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_tenants_provider_never_grants_a_host_role_and_the_hosts_grants_nothing_else()
    {
        await using var staff = await TestProvider.StartAsync("127.0.0.1");
        var (root, boss) = ($"root@{_domain}", $"boss@{_domain}");
        await node.OkAsync($"admin add {root} --password", ManagedNode.Password);
        await node.OkAsync($"admin add {boss} --tenant {_domain} --password", ManagedNode.Password);
        await node.SetAsync(null, new(staff.Issuer, "console", TestProvider.Secret));

        await ExpectAsync("has no login here", await AuthorizeAsync(_provider, Ann, root));
        await ExpectAsync("has no login here", await AuthorizeAsync(staff, root, boss));
        await ExpectAsync("has no login here", await AuthorizeAsync(staff, root, Ann));
        await ExpectAsync(">Administrator<", await AuthorizeAsync(_provider, boss, boss));
        await ExpectAsync("Host administrator", await AuthorizeAsync(staff, root, root));

        await node.OkAsync("sso remove --host");
        await ExpectAsync("Your session has ended", "overview");
    }

    [Fact]
    public async Task Requiring_the_provider_ends_the_password_logins_of_users_but_not_of_administrators()
    {
        var boss = $"boss@{_domain}";
        await node.OkAsync($"admin add {boss} --tenant {_domain} --password", ManagedNode.Password);
        Assert.Contains("Mailbox user", await LogInAsync(Ann), StringComparison.Ordinal);

        await node.OkAsync($"sso set --tenant {_domain} --required on");

        await ExpectAsync("Your session has ended", "user");
        Assert.Contains("has single sign-on, use that", await LogInAsync(Ann), StringComparison.Ordinal);
        _provider.Intercept = http => Task.FromResult((http.Response.StatusCode = 500) > 0);
        using var begun = await PostAsync("login/provider", "begin", ("name", Ann));
        Assert.Equal(HttpStatusCode.ServiceUnavailable, begun.StatusCode);
        Assert.Contains(">Administrator<", await LogInAsync(boss), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_linked_user_gains_no_role_by_a_rename_and_has_no_login_as_a_shared_mailbox()
    {
        var boss = $"boss@{_domain}";
        await node.OkAsync($"admin add {boss} --tenant {_domain} --password", ManagedNode.Password);
        await ExpectAsync("Mailbox user", await AuthorizeAsync(_provider, Ann, Ann));

        await node.OkAsync($"user rename {Ann} {boss}");
        await ExpectAsync("Mailbox user", await AuthorizeAsync(_provider, Ann, Ann));

        await node.OkAsync($"shared-mailbox convert {boss}");
        await ExpectAsync("has no login", await AuthorizeAsync(_provider, Ann, Ann));
    }

    [Fact]
    public async Task A_leavers_session_as_administrator_ends_for_good_and_her_namesake_gets_no_role()
    {
        const string Namesake = """{"sub":"namesake"}""";
        await node.OkAsync($"admin add {Ann} --tenant {_domain} --password", ManagedNode.Password);
        await ExpectAsync(">Administrator<", await AuthorizeAsync(_provider, Ann, Ann));
        Assert.Equal("REFUSED", await node.TryAsync(Ann, _provider.TokenOf(Ann, Namesake)));

        await node.OkAsync($"user suspend {Ann}");
        await node.OkAsync($"user suspend {Ann} --undo");

        await ExpectAsync("Your session has ended", "overview");
        await node.OkAsync($"user remove {Ann}");
        await node.OkAsync($"user add {Ann}");
        Assert.Contains("<h1>Log in</h1>", await LogInAsync(Ann), StringComparison.Ordinal);
        await ExpectAsync("names a removed or suspended user", await AuthorizeAsync(_provider, Ann, Ann));
        await ExpectAsync("Mailbox user", await AuthorizeAsync(_provider, Ann, Ann, Namesake));
    }

    [Fact]
    public async Task A_second_factor_is_still_needed_after_the_provider()
    {
        await node.OkAsync($"second-factor require {_domain}");

        await ExpectAsync("requires a second factor", await AuthorizeAsync(_provider, Ann, Ann));
    }

    [Fact]
    public async Task The_test_names_what_is_wrong_and_reaches_no_internal_address()
    {
        await using var inside = await TestProvider.StartAsync("127.0.0.1");
        var port = new Uri(inside.Issuer).Port;
        node.Dns.Add($"id.{_domain}", "127.0.0.1");
        Assert.Contains("opaque tokens", await node.OkAsync($"sso test --tenant {_domain}"), StringComparison.Ordinal);

        foreach (var (member, value, problem) in ((string, string, string)[])
        [
            ("issuer", "https://other.test", "calls itself https://other.test"),
            ("jwks_uri", $"{inside.Issuer}/keys", "Use a public address"),
            ("jwks_uri", $"https://id.{_domain}:{port}/keys", "has no public address"),
            ("jwks_uri", $"{_provider.Issuer}/.well-known/openid-configuration", "no RSA or EC key"),
            ("token_endpoint", $"{inside.Issuer}/token", "Use a public address"),
            ("introspection_endpoint", $"{inside.Issuer}/introspect", "Use a public address"),
            ("authorization_endpoint", "javascript:alert(1)", "lacks an https URL"),
            ("padding", new string('x', 300_000), "too large"),
        ])
        {
            _provider.ChangeDiscovery = document => document[member] = value;
            await ExpectProblemAsync(problem);
        }

        foreach (var key in (string[])
        [
            $$"""{"kty":"RSA","n":"{{new string('_', 344)}}","e":"{{new string('B', 340)}}"}""",
            """{"kty":"EC","crv":"P-256","x":"AQ","y":"AQ"}""", """{"kty":"EC","crv":"P-256","x":"!"}""",
            $$"""{"kty":"EC","crv":"P-256","x":"{{new string('_', 44)}}","y":"AQ"}""",
        ])
        {
            _provider.ChangeDiscovery = document => (document["jwks_uri"], document["keys"]) = (
                $"{_provider.Issuer}/.well-known/openid-configuration", JsonNode.Parse($"[{key}]"));
            await ExpectProblemAsync("no RSA or EC key");
        }

        _provider.ChangeDiscovery = _ => { };
        await node.SetAsync(_domain, new(ClientSecret: "wrong"));
        await ExpectProblemAsync("refuses the client id, its secret");
        _provider.Intercept = http =>
        {
            http.Response.Redirect(inside.Issuer);
            return Task.FromResult(true);
        };
        await ExpectProblemAsync("redirect, which is not followed");
        await node.RefusedAsync("Use a public address", $"sso set --tenant {_domain} --issuer {inside.Issuer}");
        await node.RefusedAsync("https URL", $"sso set --tenant {_domain} --issuer http://id.far.test");
        await node.RefusedAsync("must differ", $"sso set --tenant {_domain} --audience console");
        await node.RefusedAsync("either --tenant or --host", "sso set --issuer https://id.far.test");
        Assert.Empty(inside.Requests);
    }

    [Fact]
    public async Task The_secret_is_encrypted_and_is_not_kept_for_another_issuer()
    {
        var stored = await node.Service<Storage.Stores.ISqlEngine>().ReadAsync(
            session => session.ListAsync(
                "SELECT client_secret FROM login_provider WHERE issuer = $1", row => row.Octets(0), _provider.Issuer),
            Cancelled);

        var shown = await node.OkAsync($"sso set --tenant {_domain} --issuer https://id.far.test");

        Assert.All(stored, secret => Assert.True(secret.AsSpan().IndexOf("secret"u8) < 0));
        Assert.NotEmpty(stored);
        Assert.Contains("Client secret\tnone", shown, StringComparison.Ordinal);
    }

    [GeneratedRegex("name=\"token\" value=\"([^\"]+)")]
    private static partial Regex FormToken();

    private async Task ExpectProblemAsync(string problem)
    {
        var run = await node.RunAsync($"sso test --tenant {_domain}");
        Assert.True(run.Code != 0 && run.Output.Contains(problem, StringComparison.Ordinal), run.Output + run.Error);
    }

    private async Task ExpectAsync(string text, string url)
    {
        var page = await GetAsync(url);
        Assert.True(page.Contains(text, StringComparison.Ordinal), $"No \"{text}\" in {page.Split("<main")[^1]}");
    }

    private async Task<string> GetAsync(string url)
    {
        using var response = await _browser.GetAsync(url, Cancelled);
        return await response.Content.ReadAsStringAsync(Cancelled);
    }

    private async Task<HttpResponseMessage> PostAsync(string page, string action, params (string, string)[] fields)
    {
        var token = FormToken().Match(await GetAsync(page)).Groups[1].Value;
        using var form = new FormUrlEncodedContent(fields.Append(("token", token)).ToDictionary());
        return await _browser.PostAsync($"{page}?do={action}", form, Cancelled);
    }

    private async Task<string> LogInAsync(string name)
    {
        using var response = await PostAsync("login", "login", ("name", name), ("password", ManagedNode.Password));
        return await response.Content.ReadAsStringAsync(Cancelled);
    }

    /// <summary>Begins a login, and returns the URL to which the provider would send the browser back.</summary>
    private async Task<string> AuthorizeAsync(TestProvider provider, string typed, string person, string changes = "{}")
    {
        using var begun = await PostAsync("login/provider", "begin", ("name", typed));
        var url = begun.Headers.GetValues("Refresh").Single()["0; url=".Length..];
        Assert.StartsWith($"{provider.Issuer}/authorize?", url, StringComparison.Ordinal);
        var (query, claims) = (QueryHelpers.ParseQuery(new Uri(url).Query), JsonNode.Parse(changes)!.AsObject());
        _ = (claims.TryAdd("aud", "console"), claims.TryAdd("nonce", query["nonce"].ToString()));
        var code = Guid.NewGuid().ToString();
        provider.Answers[code] = new() { ["id_token"] = provider.TokenOf(person, claims.ToJsonString()) };
        return $"{query["redirect_uri"]}?code={code}&state={query["state"]}";
    }
}
