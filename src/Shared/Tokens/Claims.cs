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
    /// <param name="trusted">A claim that the tenant trusts. Without one, "email" must be marked as verified.</param>
    public string? Address(string? trusted) => trusted switch
    {
        null => Flag("email_verified") == true ? Name("email") : null,
        "email" => Flag("email_verified") == false ? null : Name("email"),
        _ => Name(trusted),
    };

    /// <summary>
    /// Tells an access token from an ID token with the same audience. Only the former has a scope or the type of
    /// RFC 9068 §2.1. Keycloak and Cognito also name the kind in a claim.
    /// </summary>
    /// <param name="type">The "typ" of the token's header.</param>
    public bool IsAccessToken(string? type) =>
        (Has("scope") || Has("scp") || type?.EndsWith("at+jwt", StringComparison.OrdinalIgnoreCase) == true)
        && !Has("at_hash") && !Has("c_hash") && Text("typ") is not ("ID" or "Refresh" or "Offline" or "Logout")
        && Text("token_use") is null or "access";
}
