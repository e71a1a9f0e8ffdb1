namespace MailCluster.Shared.Tokens;

/// <summary>The error response of a login provider (RFC 6749 §5.2), in a form that can be logged and shown.</summary>
internal sealed record ProviderError(string Code, string Description)
{
    private const int LengthMax = 300;

    public bool IsOfClient => Code is "invalid_client" or "unauthorized_client";

    public bool IsTemporary => Code is "server_error" or "temporarily_unavailable";

    /// <summary>
    /// True if the token endpoint objects only to the authorization code. Instead of "invalid_grant", Glewlwyd answers
    /// "invalid_code" and Zitadel "invalid_request".
    /// </summary>
    public bool IsOfCode => Code switch
    {
        "invalid_grant" or "invalid_code" => Names("code") || Names("grant") || !Names("redirect_uri"),
        "invalid_request" => Description.Length == 0 || Names("code"),
        _ => false,
    };

    /// <summary>Reads the members of RFC 6749, or those of Okta's own errors.</summary>
    /// <inheritdoc cref="Of"/>
    public static ProviderError? Read(Claims? answer, params string?[] secrets) => Of(
        answer?.Text("error") ?? answer?.Text("errorCode"),
        answer?.Text("error_description") ?? answer?.Text("errorSummary"), secrets);

    /// <param name="secrets">The secrets of the request. They are removed, because some providers quote them.</param>
    public static ProviderError? Of(string? code, string? description, params string?[] secrets) =>
        code is null ? null : new(Clean(code, IsWord(code) ? [] : secrets), Clean(description ?? "", secrets));

    public override string ToString() => Description.Length == 0 ? $"\"{Code}\"" : $"\"{Code}: {Description}\"";

    private static bool IsWord(string text) => text.All(static one => one is (>= 'a' and <= 'z') or '_');

    private static string Clean(string text, string?[] secrets) => string.Concat(secrets
        .Where(static secret => secret is [_, ..])
        .Aggregate(text, static (rest, secret) => rest.Replace(secret!, "*", StringComparison.Ordinal))
        .Take(LengthMax).Select(static one => char.IsControl(one) || char.IsSurrogate(one) ? ' ' : one)).Trim();

    private bool Names(string word) => string.Concat(
        Description.Select(static one => char.IsAsciiLetter(one) || one == '_' ? one : ' '))
        .Split(' ').Contains(word, StringComparer.OrdinalIgnoreCase);
}
