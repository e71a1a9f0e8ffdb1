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
        _metadata = new(provider.Issuer, _connection, time);
        Tokens = new(provider, _connection, _metadata, time);
    }

    public LoginProvider Provider { get; }

    public string Owner => Provider.TenantName ?? "the host";

    public TokenVerifier Tokens { get; }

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
    public async Task<string> BeginAsync(CodeRequest request, string loginHint) => QueryHelpers.AddQueryString(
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
        if (await PostCodeAsync(request, code).ConfigureAwait(false) is not { } tokens)
        {
            return ProviderAnswer.Refuse("the provider has refused the code, which works once and for a short time");
        }

        if (tokens.Text("id_token") is not { } token || TokenVerifier.Peek(token) is not { } claims)
        {
            return ProviderAnswer.Refuse("the provider has sent no signed ID token");
        }

        var answer = await Tokens.CheckIdTokenAsync(token, claims, request.Nonce).ConfigureAwait(false);
        if (answer.Holder is not { Address: null } holder
            || (await _metadata.GetAsync().ConfigureAwait(false)).UserInfoEndpoint is not { Length: > 0 } endpoint
            || TokenExchange.ReadBearer($"Bearer {tokens.Text("access_token")}") is not { } access)
        {
            return answer;
        }

        // OpenID Connect Core §5.3.2.
        var user = await _connection.GetUserAsync(endpoint, access).ConfigureAwait(false);
        return user.Text("sub") is { } subject && subject == claims.Text("sub")
            ? new(holder with { Address = user.Address(Provider.AddressClaim) }) : answer;
    }

    /// <summary>Redeems a code that does not exist. A provider checks the client before it looks at the code.</summary>
    public Task TestClientAsync(string redirectUri) =>
        PostCodeAsync(CodeRequest.New(redirectUri), RandomNumberGenerator.GetHexString(32));

    /// <returns>Null if the provider refuses the code.</returns>
    private async Task<Claims?> PostCodeAsync(CodeRequest request, string code)
    {
        var known = await _metadata.GetAsync().ConfigureAwait(false);
        var (isOk, answer) = await _connection.PostAsync(known.TokenEndpoint, new()
        {
            ["grant_type"] = "authorization_code",
            ["code"] = code,
            ["redirect_uri"] = request.RedirectUri,
            ["code_verifier"] = request.Verifier,
        }).ConfigureAwait(false);
        return isOk ? answer : null;
    }
}
