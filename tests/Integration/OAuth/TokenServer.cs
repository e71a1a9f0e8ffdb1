using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Collections.Specialized;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using System.Web;
using MailCluster.NodeHost;
using MailCluster.Testing;

namespace MailCluster.Integration.OAuth;

/// <summary>An OAuth provider on loopback, with four grants and introspection (RFC 7662).</summary>
internal sealed class TokenServer : IDisposable
{
    public const string Secret = "s3cret+&=";

    private readonly HttpListener _listener = new();
    private readonly RSA _key = ReadyRsaKeys.Create();
    private readonly ConcurrentDictionary<string, string> _valid = [];
    private string _refreshToken = "first";
    private int _polls;

    public TokenServer()
    {
        _listener.Prefixes.Add(Url);
        _listener.Start();
        _ = ServeAsync();
    }

    public string Url { get; } = $"http://{FreePort.OnLoopback()}/";

    /// <summary>The grant types of the tokens issued so far.</summary>
    public ConcurrentQueue<string> Grants { get; } = [];

    /// <summary>The user of the tokens whose request names none.</summary>
    public string User { get; set; } = "";

    /// <summary>The number of further requests that get status 503.</summary>
    public int Outages { get; set; }

    public string ClientFile(string members) =>
        $$"""{ "token_uri": "{{Url}}token", "client_id": "app", "scope": "mail", {{members}} }""";

    public string ServiceAccountFile() => new JsonObject
    {
        ["type"] = "service_account", ["client_email"] = "robot@example.test", ["token_uri"] = $"{Url}token",
        ["private_key"] = _key.ExportPkcs8PrivateKeyPem(), ["private_key_id"] = "1", ["client_id"] = "1",
    }.ToJsonString();

    /// <summary>Tokens are as long as Microsoft's, which do not fit into an SMTP command.</summary>
    public string Issue(string user, int length = 2500)
    {
        string token = RandomNumberGenerator.GetHexString(length);
        _valid[token] = user;
        return token;
    }

    /// <summary>Checks the response of XOAUTH2 or OAUTHBEARER.</summary>
    public bool Accepts(string response)
    {
        string[] parts = Encoding.UTF8.GetString(Convert.FromBase64String(response)).Split('\u0001');
        return parts is [var name, var token, "", ""] && token.StartsWith("auth=Bearer ", StringComparison.Ordinal)
            && _valid.TryGetValue(token[12..], out string? user) && (name == $"user={user}" || name == $"n,a={user},");
    }

    public void RevokeAll() => _valid.Clear();

    public void Dispose()
    {
        _listener.Close();
        _key.Dispose();
    }

    private static JsonObject Error(string code) => new() { ["error"] = code, ["error_description"] = "Explained." };

    private async Task ServeAsync()
    {
        try
        {
            while (_listener.IsListening)
            {
                HttpListenerContext context = await _listener.GetContextAsync();
                using StreamReader body = new(context.Request.InputStream);
                NameValueCollection form = HttpUtility.ParseQueryString(await body.ReadToEndAsync());
                bool isOut = Outages > 0 && Outages-- > 0;
                JsonObject answer = isOut ? [] : Answer(context.Request.Url!.AbsolutePath, form);
                context.Response.StatusCode = isOut ? 503 : answer.ContainsKey("error") ? 400 : 200;
                context.Response.ContentType = "application/json";
                context.Response.Close(Encoding.UTF8.GetBytes(answer.ToJsonString()), willBlock: true);
            }
        }
        catch (Exception fault) when (fault is HttpListenerException or ObjectDisposedException)
        {
            // The test has ended.
        }
    }

    private JsonObject Answer(string path, NameValueCollection form)
    {
        if (path == "/introspect")
        {
            string? owner = _valid.GetValueOrDefault(form["token"]!);
            return new() { ["active"] = owner is not null, ["email"] = owner ?? "" };
        }

        if (path == "/device")
        {
            return new()
            {
                ["device_code"] = "device", ["user_code"] = "ABCD", ["verification_uri"] = Url, ["interval"] = 0,
            };
        }

        string grant = form["grant_type"]!.Split(':')[^1];
        string? user = grant switch
        {
            "client_credentials" when form["client_secret"] == Secret && form["scope"] == "mail" => User,
            "refresh_token" when form["refresh_token"] == _refreshToken => User,
            "device_code" when form["device_code"] == "device" && ++_polls > 1 => User,
            "jwt-bearer" => SubjectOf(form["assertion"]!.Split('.')),
            _ => null,
        };
        if (user is null)
        {
            return Error(grant == "device_code" ? "authorization_pending" : "invalid_grant");
        }

        Grants.Enqueue(grant);
        JsonObject answer = new() { ["access_token"] = Issue(user), ["expires_in"] = "3599" };
        if (grant is "refresh_token" or "device_code")
        {
            answer["refresh_token"] = _refreshToken = RandomNumberGenerator.GetHexString(16);
        }

        return answer;
    }

    private string? SubjectOf(string[] jwt)
    {
        JsonNode claims = JsonNode.Parse(Base64Url.DecodeFromChars(jwt[1]))!;
        return (string?)claims["aud"] == $"{Url}token" && (string?)claims["scope"] == "https://mail.google.com/"
            && _key.VerifyData(
                Encoding.ASCII.GetBytes($"{jwt[0]}.{jwt[1]}"), Base64Url.DecodeFromChars(jwt[2]),
                HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            ? (string?)claims["sub"] : null;
    }
}
