using System.Buffers.Text;
using MailCluster.Actors.Accounts;
using MailCluster.Shared.Tokens;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;
using Microsoft.IdentityModel.Tokens;

namespace MailCluster.Remote.OpenId;

/// <summary>
/// Checks the tokens of one provider. Keys come only from the provider's own key set, whatever a token's header names.
/// The methods throw <see cref="ProviderException"/>.
/// </summary>
internal sealed class TokenVerifier(
    LoginProvider provider, ProviderConnection connection, ProviderMetadata metadata, TimeProvider time)
{
    /// <summary>The keys that are tried for one token, which may have no key id.</summary>
    private const int TriesMax = 4;

    private const string Expired = "the token has expired";
    private const string NotYetValid = "the token is not valid yet; check the clocks";
    private const string OtherIssuer = "the token is from another issuer";
    private const string OtherAudience = "the token is for another audience";
    private const string OtherKind = "the token is not an access token";

    private static readonly string[] Algorithms =
        ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512"];

    private static readonly TimeSpan ClockSkew = TimeSpan.FromMinutes(1);
    private static readonly JsonWebTokenHandler Handler = new();

    /// <summary>Returns the claims of a JWT without checking them, or null for an opaque token.</summary>
    public static Claims? Peek(string token) =>
        token.AsSpan().Count('.') == 2 && token.Split('.')[1] is var payload && Base64Url.IsValid(payload)
            ? Claims.Parse(Base64Url.DecodeFromChars(payload)) : null;

    /// <param name="claims">The result of <see cref="Peek"/>.</param>
    public async ValueTask<ProviderAnswer> CheckAccessTokenAsync(string token, Claims claims) =>
        await FindFaultAsync(token, claims, provider.Audience!, isAccessToken: true).ConfigureAwait(false)
            ?? AccessHolderOf(claims);

    /// <summary>Follows OpenID Connect Core §3.1.3.7.</summary>
    public async ValueTask<ProviderAnswer> CheckIdTokenAsync(string token, Claims claims, string nonce) =>
        await FindFaultAsync(token, claims, provider.ClientId, isAccessToken: false).ConfigureAwait(false)
            ?? (claims.Text("nonce") != nonce ? ProviderAnswer.Refuse("the token belongs to another login")
                : claims.Has("azp") && claims.Text("azp") != provider.ClientId ? ProviderAnswer.Refuse(OtherAudience)
                : HolderOf(claims));

    /// <summary>Asks the provider about an opaque token (RFC 7662).</summary>
    public async Task<ProviderAnswer> IntrospectAsync(string token)
    {
        var configuration = await metadata.GetAsync().ConfigureAwait(false);
        if (configuration.IntrospectionEndpoint is null or "")
        {
            return ProviderAnswer.Refuse("the token is not a JWT, and the provider offers no introspection");
        }

        var (isOk, claims) = await connection.PostAsync(
            configuration.IntrospectionEndpoint, new() { ["token"] = token, ["token_type_hint"] = "access_token" })
            .ConfigureAwait(false);
        var now = time.GetUtcNow();
        return claims switch
        {
            _ when !isOk || claims is null => ProviderAnswer.Refuse("the provider refuses to introspect the token"),
            _ when claims.Flag("active") != true => ProviderAnswer.Refuse("the provider says the token is not active"),
            _ when claims.Has("iss") && claims.Text("iss") != provider.Issuer => ProviderAnswer.Refuse(OtherIssuer),
            _ when !claims.IsFor(provider.Audience!) => ProviderAnswer.Refuse(OtherAudience),
            _ when claims.Text("token_type")?.ToUpperInvariant() is not (null or "BEARER" or "ACCESS_TOKEN")
                || !claims.IsAccessToken(type: "at+jwt") => ProviderAnswer.Refuse(OtherKind),
            _ when claims.Time("exp") + ClockSkew < now => new(null, Expired, IsExpired: true),
            _ when claims.Time("nbf") - ClockSkew > now => ProviderAnswer.Refuse(NotYetValid),
            _ => AccessHolderOf(claims),
        };
    }

    private static JsonWebToken? Read(string token)
    {
        try
        {
            return new(token);
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    private static ProviderAnswer Explain(Exception? failure) => failure switch
    {
        SecurityTokenExpiredException => new(null, Expired, IsExpired: true),
        SecurityTokenNotYetValidException => ProviderAnswer.Refuse(NotYetValid),
        SecurityTokenNoExpirationException => ProviderAnswer.Refuse("the token has no expiry"),
        SecurityTokenInvalidAudienceException => ProviderAnswer.Refuse(OtherAudience),
        SecurityTokenInvalidSignatureException => ProviderAnswer.Refuse("the token's signature is wrong"),
        _ => ProviderAnswer.Refuse("the token is not valid"),
    };

    private async ValueTask<ProviderAnswer?> FindFaultAsync(
        string token, Claims claims, string audience, bool isAccessToken)
    {
        var jwt = Read(token);
        var fault = jwt is null ? "the token is malformed"
            : claims.Text("iss") != provider.Issuer ? OtherIssuer
            : !Algorithms.Contains(jwt.Alg) ? "the token is not signed with RSA or ECDSA"
            : isAccessToken && !claims.IsAccessToken(jwt.Typ) ? OtherKind : null;
        if (fault is not null)
        {
            return ProviderAnswer.Refuse(fault);
        }

        var keys = KeysFor(await metadata.GetAsync().ConfigureAwait(false));
        keys = keys is [] ? KeysFor(await metadata.GetAsync(isKeyMissing: true).ConfigureAwait(false)) : keys;
        var rules = new TokenValidationParameters
        {
            ValidIssuer = provider.Issuer,
            ValidAudience = audience,
            ValidAlgorithms = Algorithms,
            IssuerSigningKeys = keys,
            ClockSkew = ClockSkew,
        };
        var result = keys is [] ? null : await Handler.ValidateTokenAsync(jwt, rules).ConfigureAwait(false);
        return result is null ? ProviderAnswer.Refuse("the provider does not publish the token's key")
            : result.IsValid ? null : Explain(result.Exception);

        SecurityKey[] KeysFor(OpenIdConnectConfiguration configuration) =>
            [.. configuration.SigningKeys.Where(key => jwt!.Kid is null or "" || key.KeyId == jwt.Kid).Take(TriesMax)];
    }

    /// <summary>A token with "cnf" needs a proof of its key (RFC 7800), which no mail client sends.</summary>
    private ProviderAnswer AccessHolderOf(Claims claims) =>
        claims.Has("cnf") ? ProviderAnswer.Refuse("the token is bound to a key") : HolderOf(claims);

    private ProviderAnswer HolderOf(Claims claims) => claims.Name(provider.SubjectClaim) is { } subject
        ? new(new(provider.SubjectPrefix + subject, claims.Address(provider.AddressClaim), claims.Time("exp")))
        : ProviderAnswer.Refuse($"the token lacks the claim {provider.SubjectClaim}");
}
