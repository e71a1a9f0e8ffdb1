using System.Buffers.Text;
using MailCluster.Shared.Tokens;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;
using Microsoft.IdentityModel.Tokens;

namespace MailCluster.Remote.OpenId;

/// <summary>
/// Checks the JWTs of one issuer. Keys come only from the issuer's own key set, whatever a token's header names.
/// The methods throw <see cref="ProviderException"/>.
/// </summary>
internal sealed class TokenVerifier(ProviderMetadata metadata)
{
    public const string Expired = "the token has expired";
    public const string NotYetValid = "the token is not valid yet; check the clocks";
    public const string OtherIssuer = "the token is from another issuer";
    public const string OtherAudience = "the token is for another audience";

    /// <summary>The keys that are tried for one token, which may have no key id.</summary>
    private const int TriesMax = 4;

    public static readonly string[] Algorithms =
        ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512"];

    public static readonly TimeSpan ClockSkew = TimeSpan.FromMinutes(1);
    private static readonly JsonWebTokenHandler Handler = new();

    public ProviderMetadata Metadata => metadata;

    /// <summary>Returns the claims of a JWT without checking them, or null for an opaque token.</summary>
    public static Claims? Peek(string token) =>
        token.AsSpan().Count('.') == 2 && token.Split('.')[1] is var payload && Base64Url.IsValid(payload)
            ? Claims.Parse(Base64Url.DecodeFromChars(payload)) : null;

    /// <returns>Null if the token is malformed.</returns>
    public static JsonWebToken? Read(string token)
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

    /// <summary>Checks the signature, the audience and the time. The caller has checked the issuer.</summary>
    /// <param name="reloadsKeys">Downloads the keys again if the token's key is unknown.</param>
    public async ValueTask<ProviderAnswer?> FindFaultAsync(
        JsonWebToken? jwt, string[] audiences, bool reloadsKeys = true)
    {
        if (jwt is null || !Algorithms.Contains(jwt.Alg))
        {
            return ProviderAnswer.Refuse(
                jwt is null ? "the token is malformed" : "the token is not signed with RSA or ECDSA");
        }

        var keys = KeysFor(await metadata.GetAsync().ConfigureAwait(false));
        keys = keys is [] && reloadsKeys
            ? KeysFor(await metadata.GetAsync(isKeyMissing: true).ConfigureAwait(false)) : keys;
        var rules = new TokenValidationParameters
        {
            ValidIssuer = jwt.Issuer,
            ValidAudiences = audiences,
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
}
