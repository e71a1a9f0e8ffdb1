using System.Text.Json;

namespace MailCluster.Shared.Tokens;

/// <summary>
/// Reads the JSON object of a token, or of a login provider's answer. A member of an unexpected type counts as absent.
/// </summary>
internal sealed class Claims
{
    /// <summary>The longest subject (OpenID Connect Core §2). No address is longer.</summary>
    private const int NameLengthMax = 255;

    private readonly JsonElement _root;

    private Claims(JsonElement root) => _root = root;

    /// <summary>Google writes its issuer with or without the scheme.</summary>
    public string? Issuer => Name("iss") is "accounts.google.com" ? "https://accounts.google.com" : Name("iss");

    /// <summary>The client that got the token (RFC 9068 §2.2). Okta writes "cid", and Entra's v1 "appid".</summary>
    public string? Client => Text("client_id") ?? Text("cid") ?? Text("azp") ?? Text("appid");

    /// <summary>True for an ID, refresh or logout token that says so. Keycloak and Cognito name the kind.</summary>
    public bool IsOfOtherKind => Has("at_hash") || Has("c_hash")
        || Text("typ") is "ID" or "Refresh" or "Offline" or "Logout" || Text("token_use") is not (null or "access");

    /// <returns>Null unless the text is a JSON object.</returns>
    public static Claims? Parse(ReadOnlySpan<byte> json) => JsonText.ParseObject(json) is { } root ? new(root) : null;

    public bool Has(string name) => _root.TryGetProperty(name, out _);

    public string? Text(string name) =>
        _root.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.String ? value.GetString() : null;

    /// <summary>Returns a text that can be stored and logged: it is short, and has no control character.</summary>
    public string? Name(string name) =>
        Text(name) is { Length: > 0 and <= NameLengthMax } text && !text.Any(char.IsControl) ? text : null;

    /// <summary>Some providers write a flag as text.</summary>
    public bool? Flag(string name) => _root.TryGetProperty(name, out var value) ? JsonText.FlagOf(value) : null;

    /// <summary>Reads seconds since 1970 (RFC 7519 §2).</summary>
    public DateTimeOffset? Time(string name) =>
        _root.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.Number
        && value.TryGetDouble(out var seconds)
            ? DateTimeOffset.UnixEpoch.AddSeconds(Math.Clamp(seconds, 0, uint.MaxValue)) : null;

    /// <summary>The audience is one text or an array of them (RFC 7519 §4.1.3).</summary>
    public bool IsFor(string audience) => Text("aud") == audience
        || (_root.TryGetProperty("aud", out var list) && list.ValueKind == JsonValueKind.Array
            && list.EnumerateArray().Any(one => one.ValueKind == JsonValueKind.String && one.ValueEquals(audience)));

    /// <summary>Returns the address that the provider vouches for, or null.</summary>
    /// <param name="trusted">
    /// The claims that the tenant trusts, with commas between them. Without one, "email" must be marked as verified.
    /// </param>
    public string? Address(string? trusted, bool trustsUnverified) => trusted switch
    {
        null => trustsUnverified || Flag("email_verified") == true ? Name("email") : null,
        "email" => trustsUnverified || Flag("email_verified") != false ? Name("email") : null,
        _ when Has(trusted) || !trusted.Contains(',') => Name(trusted),
        _ => trusted.Split(',').Select(claim => Address(claim.Trim(), trustsUnverified))
            .OfType<string>().FirstOrDefault(),
    };

    /// <summary>
    /// Tells an access token from an ID token with the same audience. Only the former has a scope or the type of
    /// RFC 9068 §2.1, but it may have neither.
    /// </summary>
    /// <param name="type">The "typ" of the token's header.</param>
    public bool IsAccessToken(string? type) => !IsOfOtherKind
        && (Has("scope") || Has("scp") || type?.EndsWith("at+jwt", StringComparison.OrdinalIgnoreCase) == true);
}
