using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace MailCluster.Frontend.Tests.Access.SingleSignOn;

/// <summary>A login provider on loopback that signs any claims. The group "sso" uses real providers.</summary>
internal sealed class TestProvider : IAsyncDisposable
{
    public const string Secret = "the client+secret";

    private WebApplication _app = null!;
    private ECDsa _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    private int _keyNumber;

    public string Issuer => _app.Urls.Single();

    public ConcurrentQueue<string> Requests { get; } = [];

    /// <summary>The answers to introspection by token, and those of the token endpoint by code.</summary>
    public ConcurrentDictionary<string, JsonObject> Answers { get; } = [];

    /// <summary>The answers of the UserInfo endpoint by token.</summary>
    public ConcurrentDictionary<string, JsonObject> Users { get; } = [];

    /// <summary>Runs before each request. If it returns true, it has answered.</summary>
    public Func<HttpContext, Task<bool>> Intercept { get; set; } = _ => Task.FromResult(false);

    public Action<JsonObject> ChangeDiscovery { get; set; } = _ => { };

    public Func<byte[], byte[]> WriteCoordinate { get; set; } = coordinate => coordinate;

    /// <summary>The public key.</summary>
    public ECPoint Point => _key.ExportParameters(includePrivateParameters: false).Q;

    /// <param name="address">The default is the only address that the fixture lets tenants reach.</param>
    public static async Task<TestProvider> StartAsync(string address = "127.0.0.2")
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Parse(address), 0));
        var provider = new TestProvider { _app = builder.Build() };
        provider._app.Run(provider.AnswerAsync);
        await provider._app.StartAsync(TestContext.Current.CancellationToken);
        return provider;
    }

    public static string Encode(string json) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(json));

    /// <summary>Returns the claims of a valid access token.</summary>
    /// <param name="changes">A JSON object whose members replace claims. Null removes one.</param>
    public JsonObject ClaimsOf(string address, string changes = "{}")
    {
        JsonObject claims = new()
        {
            ["iss"] = Issuer, ["aud"] = "mail", ["sub"] = $"id of {address}", ["email"] = address,
            ["email_verified"] = true, ["scope"] = "mail",
            ["exp"] = TimeProvider.System.GetUtcNow().AddHours(1).ToUnixTimeSeconds(),
        };
        foreach (var (name, value) in JsonNode.Parse(changes)!.AsObject())
        {
            claims[name] = value?.DeepClone();
            _ = value is null && claims.Remove(name);
        }

        return claims;
    }

    /// <inheritdoc cref="ClaimsOf"/>
    public string TokenOf(string address, string changes = "{}", string moreHeader = "") =>
        Sign(ClaimsOf(address, changes), moreHeader);

    public string Sign(JsonObject claims, string moreHeader = "")
    {
        var signed = Encode($$"""{"alg":"ES256","kid":"key{{_keyNumber}}"{{moreHeader}}}""") + "."
            + Encode(claims.ToJsonString());
        var signature = _key.SignData(Encoding.ASCII.GetBytes(signed), HashAlgorithmName.SHA256);
        return $"{signed}.{Base64Url.EncodeToString(signature)}";
    }

    public string OpaqueTokenOf(string address, string changes = "{}")
    {
        var (token, claims) = (RandomNumberGenerator.GetHexString(40), ClaimsOf(address, changes));
        _ = claims.TryAdd("active", true);
        Answers[token] = claims;
        return token;
    }

    public void UseKeyOf(TestProvider other) =>
        _key.ImportParameters(other._key.ExportParameters(includePrivateParameters: true));

    public void ReplaceKey()
    {
        _key.Dispose();
        (_key, _keyNumber) = (ECDsa.Create(ECCurve.NamedCurves.nistP256), _keyNumber + 1);
    }

    public async ValueTask DisposeAsync()
    {
        await _app.DisposeAsync();
        _key.Dispose();
    }

    private async Task AnswerAsync(HttpContext http)
    {
        Requests.Enqueue(http.Request.Path);
        if (await Intercept(http))
        {
            return;
        }

        var form = http.Request.HasFormContentType ? await http.Request.ReadFormAsync() : FormCollection.Empty;
        var isClient = http.Request.Headers.Authorization
            == "Basic " + Convert.ToBase64String(Encoding.ASCII.GetBytes($"console:{Uri.EscapeDataString(Secret)}"));
        (http.Response.StatusCode, var body) = http.Request.Path.Value switch
        {
            "/.well-known/openid-configuration" => (200, Discovery(Issuer)),
            "/other/.well-known/openid-configuration" => (200, Discovery($"{Issuer}/other/")),
            "/authorize" => (200, "The login page"),
            "/userinfo" => Users.TryGetValue(http.Request.Headers.Authorization.ToString()[7..], out var user)
                ? (200, user) : (401, (object)new { error = "invalid_token" }),
            "/keys" => (200, Keys()),
            _ when !isClient => (401, new { error = "invalid_client" }),
            "/introspect" => (200, Answers.GetValueOrDefault(form["token"]!) ?? (object)new { active = false }),
            _ => Answers.TryRemove(form["code"]!, out var tokens)
                ? (200, tokens) : (400, (object)new { error = "invalid_grant" }),
        };
        await http.Response.WriteAsync(JsonSerializer.Serialize(body));
    }

    private JsonObject Discovery(string issuer)
    {
        JsonObject document = new()
        {
            ["issuer"] = issuer, ["jwks_uri"] = $"{Issuer}/keys", ["authorization_endpoint"] = $"{Issuer}/authorize",
            ["token_endpoint"] = $"{Issuer}/token", ["introspection_endpoint"] = $"{Issuer}/introspect",
            ["userinfo_endpoint"] = $"{Issuer}/userinfo",
        };
        ChangeDiscovery(document);
        return document;
    }

    private JsonObject Keys()
    {
        JsonObject key = new()
        {
            ["kty"] = "EC", ["crv"] = "P-256", ["kid"] = $"key{_keyNumber}",
            ["x"] = Base64Url.EncodeToString(WriteCoordinate(Point.X!)),
            ["y"] = Base64Url.EncodeToString(WriteCoordinate(Point.Y!)),
        };
        return new() { ["keys"] = new JsonArray(key) };
    }
}
