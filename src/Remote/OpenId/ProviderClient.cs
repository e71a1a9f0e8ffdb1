using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Accounts;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Tokens;
using Microsoft.AspNetCore.WebUtilities;

namespace MailCluster.Remote.OpenId;

/// <summary>The random values of one login, which the browser keeps until it returns from the provider.</summary>
/// <param name="Verifier">The code verifier of PKCE (RFC 7636).</param>
internal sealed record CodeRequest(string RedirectUri, string State, string Nonce, string Verifier)
{
    public static CodeRequest New(string redirectUri) => new(redirectUri, Random(), Random(), Random());

    private static string Random() => Base64Url.EncodeToString(RandomNumberGenerator.GetBytes(32));
}

/// <summary>
/// The client of one provider, with the code flow of OpenID Connect Core §3.1. The methods throw
/// <see cref="ProviderException"/>.
/// </summary>
internal sealed class ProviderClient
{
    private readonly ProviderConnection _connection;
    private readonly ProviderMetadata _metadata;
    private readonly TimeProvider _time;
    private bool _isDown;

    public ProviderClient(LoginProvider provider, ProviderConnection connection, TimeProvider time)
    {
        (Provider, _connection, _time) = (provider, connection, time);
        Issuers = provider.OtherIssuers.ToArray().Take(LoginProvider.OtherIssuersMax).Prepend(provider.Issuer)
            .Distinct().ToDictionary(static name => name, name => new TokenVerifier(new(name, connection, time)));
        _metadata = Issuers[provider.Issuer].Metadata;
        Tokens = new(provider, connection, Issuers, time);
    }

    public LoginProvider Provider { get; }

    public string Owner => Provider.TenantName ?? "the host";

    public IReadOnlyDictionary<string, TokenVerifier> Issuers { get; }

    public AccessTokenVerifier Tokens { get; }

    /// <summary>Returns a client that reads the provider's documents anew, within the same limits.</summary>
    public ProviderClient WithoutCache() => new(Provider, _connection, _time);

    /// <returns>True if the state has changed.</returns>
    public bool SetDown(bool isDown) => Interlocked.Exchange(ref _isDown, isDown) != isDown;

    public async Task<(string Authorization, string Token, bool HasIntrospection)> GetEndpointsAsync()
    {
        var known = await _metadata.GetAsync().ConfigureAwait(false);
        return (
            new Uri(known.AuthorizationEndpoint).AbsoluteUri, new Uri(known.TokenEndpoint).AbsoluteUri,
            known.IntrospectionEndpoint is not (null or ""));
    }

    /// <summary>Returns the URL to which the browser goes.</summary>
    public async Task<string> BeginAsync(CodeRequest request, string? loginHint) => QueryHelpers.AddQueryString(
        (await GetEndpointsAsync().ConfigureAwait(false)).Authorization,
        new Dictionary<string, string?>
        {
            ["response_type"] = "code",
            ["client_id"] = Provider.ClientId,
            ["redirect_uri"] = request.RedirectUri,
            ["scope"] = Provider is { AddressClaim: null or "email", SubjectClaim: LoginProvider.UsualSubjectClaim }
                ? "openid email" : "openid email profile",
            ["state"] = request.State,
            ["nonce"] = request.Nonce,
            ["code_challenge"] = Base64Url.EncodeToString(SHA256.HashData(Encoding.ASCII.GetBytes(request.Verifier))),
            ["code_challenge_method"] = "S256",
            ["login_hint"] = loginHint,
        });

    /// <summary>Exchanges the code for an ID token. Asks the UserInfo endpoint if that has no address.</summary>
    public async Task<ProviderAnswer> RedeemAsync(CodeRequest request, string code)
    {
        var (tokens, error) = await PostCodeAsync(request, code).ConfigureAwait(false);
        if (tokens is null)
        {
            return ProviderAnswer.Refuse(error!.IsOfCode
                ? $"the provider has refused the code, which works once and for a short time, with {error}"
                : $"the provider has answered {error}");
        }

        if (tokens.Text("id_token") is not { } token || TokenVerifier.Peek(token) is not { } claims)
        {
            return ProviderAnswer.Refuse("the provider has sent no signed ID token");
        }

        var answer = await CheckIdTokenAsync(token, claims, request.Nonce).ConfigureAwait(false);
        if (answer.Holder is not { Address: null } holder
            || TokenExchange.ReadBearer($"Bearer {tokens.Text("access_token")}") is not { } access)
        {
            return answer;
        }

        // OpenID Connect Core §5.3.2.
        var user = await Tokens.GetUserAsync(Provider.Issuer, access).ConfigureAwait(false);
        return user?.Text("sub") is { } subject && subject == claims.Text("sub")
            ? new(holder.WithAddress(Provider, user)) : answer;
    }

    /// <inheritdoc cref="ProviderConnection.TryLoginPageAsync"/>
    public async Task<bool> TestLoginPageAsync(string redirectUri) => await _connection
        .TryLoginPageAsync(await BeginAsync(CodeRequest.New(redirectUri), null).ConfigureAwait(false))
        .ConfigureAwait(false);

    /// <summary>Redeems a code that does not exist, and throws unless the provider objects to the code alone.</summary>
    public async Task<ProviderError> TestClientAsync(string redirectUri)
    {
        var (_, error) = await PostCodeAsync(CodeRequest.New(redirectUri), RandomNumberGenerator.GetHexString(32))
            .ConfigureAwait(false);
        if (error is not { IsOfCode: true })
        {
            throw new ProviderException(error is null
                ? "The token endpoint does not refuse a made-up code." : $"The token endpoint answers {error}.");
        }

        // Entra can refuse a malformed code before it looks at the secret.
        if (Provider.ClientSecret is not null && error.Description.StartsWith("AADSTS", StringComparison.Ordinal))
        {
            _ = await _connection.PostAsync(
                (await _metadata.GetAsync().ConfigureAwait(false)).TokenEndpoint,
                new() { ["grant_type"] = "client_credentials", ["scope"] = $"{Provider.ClientId}/.default" })
                .ConfigureAwait(false);
        }

        return error;
    }

    /// <summary>Follows OpenID Connect Core §3.1.3.7. The other issuers and audiences do not count here.</summary>
    private async Task<ProviderAnswer> CheckIdTokenAsync(string token, Claims claims, string nonce) =>
        claims.Issuer != Provider.Issuer ? ProviderAnswer.Refuse(TokenVerifier.OtherIssuer)
        : await Issuers[Provider.Issuer].FindFaultAsync(TokenVerifier.Read(token), [Provider.ClientId])
            .ConfigureAwait(false) is { } fault ? fault
        : claims.Text("nonce") != nonce ? ProviderAnswer.Refuse("the token belongs to another login")
        : claims.Has("azp") && claims.Text("azp") != Provider.ClientId
            ? ProviderAnswer.Refuse(TokenVerifier.OtherAudience)
        : claims.Name(Provider.SubjectClaim) is { } subject ? new(TokenHolder.Of(Provider, subject, claims))
        : ProviderAnswer.Refuse($"the token lacks the claim {Provider.SubjectClaim}");

    private async Task<(Claims? Tokens, ProviderError? Error)> PostCodeAsync(CodeRequest request, string code)
    {
        var known = await _metadata.GetAsync().ConfigureAwait(false);
        return await _connection.PostAsync(known.TokenEndpoint, new()
        {
            ["grant_type"] = "authorization_code",
            ["code"] = code,
            ["redirect_uri"] = request.RedirectUri,
            ["code_verifier"] = request.Verifier,
        }).ConfigureAwait(false);
    }
}
