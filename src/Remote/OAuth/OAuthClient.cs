using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace MailCluster.Remote.OAuth;

/// <summary>The service that a token is for. Microsoft has a scope for each.</summary>
internal enum OAuthService
{
    Imap,
    Smtp,
}

/// <summary>No access token could be obtained. The message contains no secret.</summary>
internal sealed class OAuthException(string message) : Exception(message)
{
    /// <summary>The error code of the provider (RFC 6749 §5.2), if it sent one.</summary>
    public string? Error { get; init; }

    /// <summary>The provider is unreachable or busy, so a retry may succeed.</summary>
    public bool IsTemporary { get; init; }
}

/// <summary>
/// A client's registration at an OAuth provider, read from a JSON file. The keys are those of the files that Google
/// issues, so these can be used unchanged.
/// </summary>
internal sealed class OAuthClient
{
    private const int FileBytesMax = 64 * 1024;

    private readonly string _json;

    private OAuthClient(JsonObject file, OAuthService service)
    {
        string? Text(string key) => file[key] is not { } node ? null
            : node.GetValueKind() == JsonValueKind.String
                ? node.GetValue<string>().Trim() is { Length: > 0 } text ? text : null
            : throw new OAuthException($"\"{key}\" must be a string.");

        (Id, Secret, RefreshToken) = (Text("client_id"), Text("client_secret"), Text("refresh_token"));
        (PrivateKey, KeyId, Issuer) = (Text("private_key"), Text("private_key_id"), Text("client_email"));
        var (tokens, devices, scope) = (Text("token_uri"), Text("device_authorization_uri"), Text("scope"));
        var provider = Text("provider")?.ToLowerInvariant()
            ?? (Text("type") is "service_account" or "authorized_user" ? "google" : null);
        if (provider == "microsoft")
        {
            var tenant = Text("tenant") ?? throw new OAuthException("\"tenant\" is missing: give the directory's id.");
            var authority = $"https://login.microsoftonline.com/{Uri.EscapeDataString(tenant)}/oauth2/v2.0";
            var permission = service == OAuthService.Imap ? "IMAP.AccessAsUser.All" : "SMTP.Send";
            (tokens, devices) = (tokens ?? $"{authority}/token", devices ?? $"{authority}/devicecode");
            scope ??= Secret is not null && RefreshToken is null ? "https://outlook.office365.com/.default"
                : $"https://outlook.office.com/{permission} offline_access";
        }
        else if (provider == "google")
        {
            (tokens, scope) = (tokens ?? "https://oauth2.googleapis.com/token", scope ?? "https://mail.google.com/");
        }
        else if (provider is not null)
        {
            throw new OAuthException(
                "\"provider\" must be \"microsoft\" or \"google\". For others, set \"token_uri\".");
        }

        TokenUri = UriOf("token_uri", tokens ?? throw new OAuthException("Set \"provider\" or \"token_uri\"."));
        DeviceUri = devices is null ? null : UriOf("device_authorization_uri", devices);
        (Scope, _json) = (scope, file.ToJsonString());
        Check(service);
    }

    public Uri TokenUri { get; }

    public Uri? DeviceUri { get; }

    public string? Id { get; }

    public string? Secret { get; }

    public string? RefreshToken { get; }

    public string? Scope { get; }

    /// <summary>True for a service account, which signs an assertion for each user (RFC 7523 §2.1).</summary>
    public bool HasKey => PrivateKey is not null;

    /// <summary>True if a person has to sign in with a browser (RFC 8628).</summary>
    public bool NeedsSignIn => !HasKey && Secret is null && RefreshToken is null;

    private string? PrivateKey { get; }

    private string? KeyId { get; }

    private string? Issuer { get; }

    /// <exception cref="OAuthException">The file cannot be read or used. The message names the file.</exception>
    public static OAuthClient Read(string path, OAuthService service)
    {
        try
        {
            // The reader recognizes the byte order marks that PowerShell and Notepad write.
            using var reader = new StreamReader(path);
            var text = new char[FileBytesMax];
            var options = new JsonDocumentOptions
            {
                AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip,
                AllowDuplicateProperties = false,
            };
            return JsonNode.Parse(new string(text, 0, reader.ReadBlock(text)), null, options) is JsonObject file
                ? new(file, service) : throw new OAuthException("The file must contain a JSON object.");
        }
        catch (JsonException fault)
        {
            // The parser's message quotes the text, which may be a secret.
            throw new OAuthException(
                $"{path}: Line {(fault.LineNumber ?? 0) + 1} is not valid JSON, or repeats a key.");
        }
        catch (Exception fault) when (fault is OAuthException or IOException or UnauthorizedAccessException)
        {
            throw new OAuthException($"{path}: {fault.Message}");
        }
    }

    public bool HasSameFile(OAuthClient other) => _json == other._json;

    /// <summary>Returns a JWT by which the service account acts as this user (RFC 7523 §3).</summary>
    public string SignAssertion(string user, DateTimeOffset now)
    {
        static string Part(JsonObject json) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(json.ToJsonString()));

        var header = new JsonObject { ["alg"] = "RS256", ["typ"] = "JWT" };
        if (KeyId is not null)
        {
            header["kid"] = KeyId;
        }

        var signed = Part(header) + "." + Part(new()
        {
            ["iss"] = Issuer, ["sub"] = user, ["aud"] = TokenUri.OriginalString, ["scope"] = Scope,
            ["iat"] = now.ToUnixTimeSeconds(), ["exp"] = now.AddMinutes(30).ToUnixTimeSeconds(),
        });
        using var key = RSA.Create();
        key.ImportFromPem(PrivateKey);
        return signed + "." + Base64Url.EncodeToString(
            key.SignData(Encoding.ASCII.GetBytes(signed), HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1));
    }

    /// <summary>Secrets are sent only over TLS (RFC 6749 §3.2), or to this machine.</summary>
    private static Uri UriOf(string key, string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var uri)
        && (uri.Scheme == Uri.UriSchemeHttps || (uri.Scheme == Uri.UriSchemeHttp && uri.IsLoopback))
            ? uri : throw new OAuthException($"\"{key}\" must be an https URL.");

    private void Check(OAuthService service)
    {
        if ((HasKey ? Issuer : Id) is null)
        {
            throw new OAuthException($"\"{(HasKey ? "client_email" : "client_id")}\" is missing.");
        }

        // Nobody is there to sign in when a node delivers mail.
        if (NeedsSignIn && (DeviceUri is null || service == OAuthService.Smtp))
        {
            throw new OAuthException("Set \"client_secret\", \"refresh_token\" or \"private_key\".");
        }

        try
        {
            _ = HasKey ? SignAssertion("", DateTimeOffset.UnixEpoch) : null;
        }
        catch (Exception fault) when (fault is ArgumentException or CryptographicException)
        {
            throw new OAuthException("\"private_key\" must be an unencrypted RSA key in PEM format.");
        }
    }
}
