using System.Text.Json.Nodes;
using MailCluster.Admin.Access.SingleSignOn;
using MailCluster.Admin.Operations;
using MailCluster.Intake.SingleSignOn;
using MailCluster.Remote.OpenId;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Tokens;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace MailCluster.Frontend.Tests.Access.SingleSignOn;

/// <summary>Plays the tokens and the errors of widely used providers.</summary>
[Collection(nameof(SqliteSignOnNode))]
public sealed class ProviderDialectTests(SqliteSignOnNode node) : IAsyncLifetime
{
    private const string NoAddress = """{"email":null}""";
    private const string NoScope = """{"scope":null}""";

    private TestProvider _provider = null!;
    private TestProvider _second = null!;
    private string _domain = "";

    public static TheoryData<string> Providers => [.. TokenShapes.All.Keys];

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private string Ann => $"ann@{_domain}";

    private string Bob => $"bob@{_domain}";

    public async ValueTask InitializeAsync()
    {
        (_provider, _second) = (await TestProvider.StartAsync(), await TestProvider.StartAsync());
        _domain = await node.AddTenantAsync(_provider);
    }

    public async ValueTask DisposeAsync()
    {
        await _provider.DisposeAsync();
        await _second.DisposeAsync();
    }

    [Theory]
    [MemberData(nameof(Providers))]
    [Trait("Tier", "full")]
    public async Task The_default_ID_token_and_access_token_name_the_same_person(string name)
    {
        var shapes = TokenShapes.All[name];
        _second.UseKeyOf(_provider);
        await SetAsync(shapes.Options);
        var token = shapes.Access is null ? "opaque" : _provider.Sign(ClaimsOf(shapes.Access));
        token = name == "Okta, org server" ? token[..^8] + "AAAAAAAA" : token;
        _ = shapes.Introspection is { } told && _provider.Answers.TryAdd(token, ClaimsOf($"'active':true,{told}"));
        _ = shapes.User is { } user && _provider.Users.TryAdd(token, ClaimsOf(user));
        var (request, id) = (CodeRequest.New("https://mail.test"), ClaimsOf(shapes.Id));
        _ = (id.TryAdd("aud", "console"), id.TryAdd("nonce", request.Nonce));
        _provider.Answers["code"] = new() { ["id_token"] = _provider.Sign(id), ["access_token"] = token };
        var client = await node.Service<ProviderClients>()
            .FindAsync(await node.Service<SubjectLinks>().TenantOfAsync(Ann), Cancelled);

        var mail = Assert.IsType<SaslAnswer.Account>(await node.Service<TokenLogins>().CheckAsync(new(Ann, token)));
        var console = await client!.RedeemAsync(request, "code");

        // Only UserInfo knows Google's access tokens, and it names no audience.
        Assert.Equal(Ann, console.Holder?.Address ?? console.Refusal);
        Assert.Equal(name == "Google" ? null : console.Holder!.Subject, mail.Identity?.ProviderSubject);
        Assert.Equal(name != "Google", await LogInAsync(null, token) == "OK");
        Assert.NotEqual("OK", await LogInAsync(Ann, _provider.Sign(id)));
        await node.OkAsync($"sso test --tenant {_domain}");
    }

    [Fact]
    public void Googles_issuer_may_lack_its_scheme() =>
        Assert.Equal("https://accounts.google.com", Claims.Parse("""{"iss":"accounts.google.com"}"""u8)!.Issuer);

    [Fact]
    public async Task UserInfo_counts_only_for_the_subject_of_a_valid_token_and_only_until_the_link()
    {
        await ExpectAsync("another audience", WithUser("""{"email":null,"aud":"other"}"""));
        await ExpectAsync("email_verified as false", WithUser("""{"email_verified":false}"""));
        Assert.DoesNotContain("/userinfo", _provider.Requests);
        await ExpectAsync("another subject", WithUser("""{"email":null,"sub":"other"}"""));
        await ExpectAsync("no verified address", WithUser(NoAddress, """{"email_verified":null}"""));
        Answer("/userinfo", 503, "");
        await ExpectAsync("UNAVAILABLE", WithUser(NoAddress));
        Answer("/nothing", 0, "");
        await ExpectAsync("OK", WithUser(NoAddress));

        _provider.Requests.Clear();
        await ExpectAsync("OK", WithUser(NoAddress));
        Assert.Empty(_provider.Requests);
    }

    [Fact]
    public async Task A_JWT_without_a_scope_needs_the_providers_confirmation_which_is_cached()
    {
        var token = _provider.TokenOf(Ann, NoScope);
        await ExpectAsync("not an access token", WithUser(NoScope));
        foreach (var (changes, result) in ((string, string)[])
        [
            ("""{"active":true,"scope":null}""", "not an access token"), ("""{"active":true,"cnf":{}}""", "bound"),
            ("""{"active":true,"sub":"other"}""", "another subject"), ("""{"active":true}""", "OK"),
        ])
        {
            _provider.Answers[token] = _provider.ClaimsOf(Ann, changes);
            await ExpectAsync(result, token);
        }

        Answer("/introspect", 403, "<html>");
        await ExpectAsync("OK", token);
        await ExpectAsync("UNAVAILABLE", _provider.TokenOf(Ann, NoScope));
        Answer("/introspect", 400, "{'error':'invalid_request','error_description':'Bad\\nsecret-token'}");
        await ExpectAsync("invalid_request: Bad *", "secret-token");
    }

    [Theory]
    [InlineData(1, "OK")]
    [InlineData(5, "UNAVAILABLE")]
    public async Task A_form_is_sent_again_a_few_times_if_its_connection_is_closed(int closes, string result)
    {
        _provider.Intercept = http =>
        {
            var isClosed = http.Request.HasFormContentType && Interlocked.Decrement(ref closes) >= 0;
            if (isClosed)
            {
                http.Abort();
            }

            return Task.FromResult(isClosed);
        };

        await ExpectAsync(result, _provider.OpaqueTokenOf(Ann));
    }

    [Fact]
    public async Task A_code_is_not_sent_again_if_its_connection_is_closed()
    {
        _provider.Intercept = http =>
        {
            if (http.Request.Path == "/token")
            {
                http.Abort();
            }

            return Task.FromResult(http.Request.Path == "/token");
        };

        Assert.NotEqual("PASSED", await TestAsync());
        Assert.Single(_provider.Requests, path => path == "/token");
    }

    [Theory]
    [InlineData("--audience mail", false)]
    [InlineData("--audience mail", true)]
    [InlineData("--always-introspect on", true)]
    public async Task An_ID_token_is_refused_even_if_the_provider_accepts_it(string options, bool introspects)
    {
        _provider.ChangeDiscovery = document => _ = introspects || document.Remove("introspection_endpoint");
        await SetAsync($"{options} --other-issuer ISSUER/other/");
        foreach (var (claims, isAccepted) in ((string, bool)[])
        [
            ("'azp':'mail'", false), ("'client_id':'mail','nonce':'n'", false), ("'iss':'ISSUER/other/'", false),
            ("'client_id':'mail'", true),
        ])
        {
            var token = WithUser(Fill($"{{'scope':null,{claims}}}"));
            _provider.Answers[token] = _provider.ClaimsOf(Ann, Fill("{'active':true,'scope':null,'client_id':'mail'}"));
            await ExpectAsync(isAccepted ? "OK" : "not an access token", token);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_same_subject_at_a_further_issuer_on_the_same_server_is_another_person(bool sharesKey)
    {
        var signer = sharesKey ? _provider : _second;
        _provider.ChangeDiscovery = document => document["jwks_uri"] =
            $"{((string?)document["issuer"] == _provider.Issuer ? _provider : signer).Issuer}/keys";
        await SetAsync("--other-issuer ISSUER/other/");
        var claims = Fill("{'iss':'ISSUER/other/','sub':'id of ANN'}");

        await ExpectAsync(sharesKey ? "OK" : "of a linked user", signer.TokenOf(Ann, claims));
        await ExpectAsync("OK", _provider.TokenOf(Ann));
        await ExpectAsync("OK", signer.TokenOf(Ann, claims));
        await ExpectAsync("of a linked user", signer.TokenOf(Bob, claims));
        await ExpectAsync("of a linked user", signer.TokenOf("somebody@far.test", claims));
    }

    [Fact]
    public async Task An_issuer_on_another_server_links_nobody_and_gets_only_its_own_tokens()
    {
        await SetAsync("--other-issuer SECOND");
        await ExpectAsync("of a linked user", _second.TokenOf(Ann));
        await ExpectAsync("OK", _provider.OpaqueTokenOf(Ann));
        await ExpectAsync("OK", _second.TokenOf(Ann));
        await ExpectAsync("of a linked user", _second.TokenOf(Bob, $$"""{"sub":"id of {{Ann}}"}"""));
        await ExpectAsync("signature", _second.Sign(_provider.ClaimsOf(Ann)));

        await SetAsync("--always-introspect on");
        _provider.Requests.Clear();
        await ExpectAsync("not an access token", _second.TokenOf(Ann));
        await ExpectAsync("another issuer", _second.TokenOf(Ann, """{"iss":"https://id.far.test"}"""));
        Assert.DoesNotContain("/userinfo", _provider.Requests);
        Assert.DoesNotContain("/introspect", _provider.Requests.Concat(_second.Requests));
        await ExpectAsync("not active", _provider.TokenOf(Ann));
    }

    [Fact]
    public async Task The_newer_settings_unlink_nobody_and_stay_when_a_request_omits_them()
    {
        var okta = _provider.TokenOf(Ann, $$"""{"sub":"{{Ann}}","uid":"p1","cid":"webmail"}""");
        await ExpectAsync("OK", okta);

        var shown = await SetAsync("--access-subject-claim uid --allowed-client webmail --allowed-client desktop "
            + "--other-issuer SECOND --other-audience dav --trust-unverified on");

        Assert.Equal(shown, await SetAsync("--issuer ISSUER --audience mail"));
        await ExpectAsync("another person", _provider.TokenOf(Ann, """{"uid":"p2","cid":"webmail"}"""));
        await ExpectAsync("OK", okta);
        await ExpectAsync("not allowed", _provider.TokenOf(Ann, """{"uid":"p1","cid":"wiki"}"""));
        await ExpectAsync("not allowed", _provider.TokenOf(Ann, """{"uid":"p1"}"""));
        await ExpectAsync("lacks the claim uid", _provider.TokenOf(Ann, """{"cid":"webmail"}"""));
        Assert.Contains("Allowed clients\tall", await SetAsync("--allowed-client "), StringComparison.Ordinal);
        Assert.Contains("Other issuers\tnone", await SetAsync("--issuer ISSUER/other/"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Other_issuers_and_audiences_are_checked_like_the_first()
    {
        await using var inside = await TestProvider.StartAsync("127.0.0.1");
        var set = $"sso set --tenant {_domain}";
        await node.RefusedAsync("Use a public address", $"{set} --other-issuer {inside.Issuer}");
        await node.RefusedAsync("must differ", $"{set} --other-audience console");
        await node.RefusedAsync("at most 8", set, [.. "abcdefghi".Select(n => $"--other-issuer={_second.Issuer}/{n}")]);

        _second.ChangeDiscovery = document => document["userinfo_endpoint"] = $"{inside.Issuer}/userinfo";
        await SetAsync("--other-issuer SECOND");
        await ExpectAsync("UNAVAILABLE", _second.TokenOf(Ann, NoAddress));
        Assert.Contains("Use a public address", await TestAsync(), StringComparison.Ordinal);
        Assert.Empty(inside.Requests);
    }

    [Fact]
    public async Task The_test_fails_with_the_providers_reason()
    {
        foreach (var (path, status, body, expected) in ((string, int, string, string)[])
        [
            ("/token", 403, "<html>", "firewall"), ("/token", 400, "<html>", "HTTP 400"),
            ("/token", 200, "{}", "made-up code"), ("/token", 403, "{'error':'invalid_grant'}", "PASSED"),
            ("/token", 400, "{'error':'invalid_request','error_description':'Errors.User.Code.Invalid'}", "PASSED"),
            ("/token", 400, "{'error':'invalid_request','error_description':'Needs DPoP'}", "Needs DPoP"),
            ("/token", 400, "{'error':'unsupported_grant_type'}", "unsupported_grant_type"),
            ("/token", 401, $"{{'error':'invalid_client','error_description':'{TestProvider.Secret} old'}}", "* old"),
            ("/introspect", 403, "{'error':'access_denied'}", "access_denied"), ("/introspect", 200, "{}", "active"),
            ("/introspect", 400, "{'error':'invalid_request'}", "invalid_request"),
            ("/userinfo", 403, "<html>", "firewall"), ("/userinfo", 500, "", "HTTP 500"),
            ("/authorize", 400, "{'error':'invalid_redirect_uri'}", "invalid_redirect_uri"),
            ("/authorize", 302, "/back?error=invalid_scope", "invalid_scope"), ("/authorize", 302, "/login", "PASSED"),
            ("/authorize", 403, "<html>", "PASSED"),
        ])
        {
            Answer(path, status, body);
            Assert.Contains(expected, await TestAsync(), StringComparison.Ordinal);
        }

        Answer("/token", 400, "{'error':'invalid_grant','error_description':'AADSTS9002313'}");
        var first = _provider.Intercept;
        Answer("/token", 401, "{'error':'invalid_client','error_description':'AADSTS7000222'}");
        var second = _provider.Intercept;
        _provider.Intercept = async http => http.Request.HasFormContentType
            && await ((await http.Request.ReadFormAsync(http.RequestAborted)).ContainsKey("code") ? first : second)(
                http);
        Assert.Contains("AADSTS7000222", await TestAsync(), StringComparison.Ordinal);
        _provider.ChangeDiscovery = all => all["id_token_signing_alg_values_supported"] = new JsonArray("HS256");
        Assert.Contains("RSA or ECDSA", await TestAsync(), StringComparison.Ordinal);
    }

    private async Task<string> TestAsync() =>
        (await node.Service<ProviderOperations>().TestAsync(Caller.Host, _domain, Cancelled)).Value is { Ok: false } run
            ? string.Concat(run.Checks.Where(check => !check.Ok).Select(check => check.Message)) : "PASSED";

    private void Answer(string path, int status, string body) => _provider.Intercept = async http =>
    {
        if (http.Request.Path == path)
        {
            (http.Response.StatusCode, http.Response.Headers.Location) = (status, status == 302 ? body : null);
            http.Response.ContentType = body.StartsWith('<') ? "text/html" : "application/json";
            await http.Response.WriteAsync(Fill(body), http.RequestAborted);
        }

        return http.Request.Path == path;
    };

    private string WithUser(string changes, string userChanges = "{}")
    {
        var token = _provider.TokenOf(Ann, changes);
        _provider.Users[token] = _provider.ClaimsOf(Ann, userChanges);
        return token;
    }

    private async Task ExpectAsync(string result, string token) =>
        Assert.Contains(result, await LogInAsync(Ann, token), StringComparison.Ordinal);

    /// <summary>Only a token without a subject gets the help of the host name.</summary>
    private async Task<string> LogInAsync(string? user, string token) =>
        await node.Service<TokenLogins>().CheckAsync(
            new(user, token), TokenVerifier.Peek(token)?.Has("sub") == true ? null : $"mail.{_domain}")
            is not SaslAnswer.Account answer ? "UNAVAILABLE" : answer.Identity is null ? answer.Refusal! : "OK";

    private Task<string> SetAsync(string options) => node.OkAsync($"sso set --tenant {_domain} {Fill(options)}");

    private JsonObject ClaimsOf(string members)
    {
        var claims = JsonNode.Parse(Fill($"{{{members}}}"))!.AsObject();
        var now = TimeProvider.System.GetUtcNow().ToUnixTimeSeconds();
        _ = (claims.TryAdd("iss", _provider.Issuer), claims.TryAdd("iat", now), claims.TryAdd("exp", now + 3600));
        return claims;
    }

    private string Fill(string text) => text.Replace('\'', '"').Replace("ANN", Ann, StringComparison.Ordinal)
        .Replace("ISSUER", _provider.Issuer, StringComparison.Ordinal)
        .Replace("SECOND", _second.Issuer, StringComparison.Ordinal);
}
