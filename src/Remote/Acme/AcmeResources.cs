using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Remote.Acme;

/// <summary>The URLs of a CA's operations (RFC 8555 §7.1.1).</summary>
internal sealed record AcmeDirectory(
    string NewNonce, string NewAccount, string NewOrder, AcmeMeta? Meta = null, string? RenewalInfo = null);

/// <summary>RFC 8555 §7.1.2.</summary>
internal sealed record AcmeAccountState(string? Status = null);

/// <summary>RFC 9773 §4.2.</summary>
internal sealed record AcmeRenewalInfo(AcmeWindow SuggestedWindow, string? ExplanationUrl = null);

internal sealed record AcmeWindow(DateTimeOffset Start, DateTimeOffset End);

internal sealed record AcmeMeta(bool ExternalAccountRequired = false);

internal sealed record AcmeIdentifier(string Value);

/// <summary>RFC 8555 §7.1.3.</summary>
internal sealed record AcmeOrder(
    string Status, string[] Authorizations, string Finalize, string? Certificate = null, AcmeProblem? Error = null);

/// <summary>RFC 8555 §7.1.4.</summary>
internal sealed record AcmeAuthorization(AcmeIdentifier Identifier, string Status, AcmeChallenge[]? Challenges = null);

/// <summary>RFC 8555 §8.</summary>
internal sealed record AcmeChallenge(
    string Type, string Url, string Status, string? Token = null, AcmeProblem? Error = null)
{
    public const string Http = "http-01";
    public const string TlsAlpn = "tls-alpn-01";
}

/// <summary>An error from the CA (RFC 8555 §6.7).</summary>
internal sealed record AcmeProblem(
    string? Type = null, string? Detail = null, AcmeIdentifier? Identifier = null, AcmeProblem[]? Subproblems = null,
    string? Instance = null)
{
    private const string Namespace = "urn:ietf:params:acme:error:";

    /// <summary>It only bounds what is stored. Real reasons, even with subproblems, are far shorter.</summary>
    private const int TextLengthMax = 16 * 1024;

    public bool Is(string error) => Type == Namespace + error;

    /// <summary>Returns the CA's words as one line, such as "connection: Timeout".</summary>
    public string Describe()
    {
        var kind = Type?.Replace(Namespace, "", StringComparison.Ordinal);
        string?[] parts =
        [
            Join(": ", [kind, Detail?.TrimEnd('.', ' ')]),
            .. (Subproblems ?? []).Select(static one => Join(": ", [one?.Identifier?.Value, one?.Describe()])),

            // For userActionRequired, this is the page with the instructions (§7.3.3).
            Instance is null ? null : $"see {Instance}",
        ];
        var text = Join("; ", parts);
        return text.Length == 0
            ? "no reason was given"
            : string.Concat(text.Take(TextLengthMax).Select(static one => char.IsControl(one) ? ' ' : one))
                .TrimEnd('.', ' ');
    }

    private static string Join(string separator, string?[] parts) =>
        string.Join(separator, parts.Where(static part => !string.IsNullOrWhiteSpace(part)));
}

/// <summary>A resource, with the URL and the delay that the response's header fields give.</summary>
internal sealed record AcmeReply<T>(T Value, string? Location, TimeSpan? RetryAfter);

[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(AcmeDirectory))]
[JsonSerializable(typeof(AcmeAccountState))]
[JsonSerializable(typeof(AcmeRenewalInfo))]
[JsonSerializable(typeof(AcmeOrder))]
[JsonSerializable(typeof(AcmeAuthorization))]
[JsonSerializable(typeof(AcmeProblem))]
internal sealed partial class AcmeJson : JsonSerializerContext;
