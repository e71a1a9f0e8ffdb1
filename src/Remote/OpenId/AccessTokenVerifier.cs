using MailCluster.Actors.Accounts;
using MailCluster.Shared.Tokens;
using static MailCluster.Remote.OpenId.ProviderAnswer;

namespace MailCluster.Remote.OpenId;

/// <summary>
/// Checks the access tokens of one provider. The audience comes from a signature or from introspection, never from
/// UserInfo. A JWT is sent only to the issuer that it names. Opaque tokens and the client's secret are sent only to the
/// main issuer. The methods throw <see cref="ProviderException"/>.
/// </summary>
internal sealed class AccessTokenVerifier(
    LoginProvider provider, ProviderConnection connection, IReadOnlyDictionary<string, TokenVerifier> issuers,
    TimeProvider time)
{
    /// <summary>Okta has the login name in "sub", and the subject of its ID tokens in this claim.</summary>
    public const string OktaSubjectClaim = "uid";

    private const string OtherKind = "the token is not an access token";
    private const string Unconfirmed = "the token is not an access token that the provider confirms";
    private const string OtherPerson = "the provider names another subject than the token does";
    private const string Bound = "the token is bound to a key";

    private readonly string[] _audiences = provider.Audiences;

    private string SubjectClaim => provider.AccessSubjectClaim ?? provider.SubjectClaim;

    private TokenVerifier MainIssuer => issuers[provider.Issuer];

    /// <param name="claims">The result of <see cref="TokenVerifier.Peek"/>.</param>
    public async ValueTask<ProviderAnswer> CheckAsync(string token, Claims? claims) => claims switch
    {
        null => await CheckOpaqueAsync(token, null).ConfigureAwait(false),
        _ when !issuers.ContainsKey(claims.Issuer ?? "") => Refuse(TokenVerifier.OtherIssuer),
        { IsOfOtherKind: true } => Refuse(OtherKind),

        // Such a token needs a proof of its key (RFC 7800), which no mail client sends.
        _ when claims.Has("cnf") => Refuse(Bound),
        _ when provider.AlwaysIntrospects && claims.Issuer == provider.Issuer =>
            FindTimeFault(claims) ?? await CheckOpaqueAsync(token, claims).ConfigureAwait(false),
        _ => await CheckSignedAsync(token, claims, claims.Issuer!).ConfigureAwait(false),
    };

    /// <summary>Asks the UserInfo endpoint for the address that an accepted token lacks.</summary>
    public async ValueTask<ProviderAnswer> CompleteAsync(string token, ProviderAnswer accepted) =>
        accepted.Question is not { } question ? accepted
        : await AskUserAsync(token, accepted, question).ConfigureAwait(false)
            ?? accepted with { Question = null, WasAsked = true };

    /// <summary>Asks the provider about a token (RFC 7662). Returns its answer, or why there is none.</summary>
    public async Task<(Claims? Answer, string? Refusal)> IntrospectAsync(string token)
    {
        if ((await MainIssuer.Metadata.GetAsync().ConfigureAwait(false)).IntrospectionEndpoint is not [_, ..] endpoint)
        {
            return (null, "the token counts as opaque, and the provider offers no introspection");
        }

        var (answer, error) = await connection.PostAsync(
            endpoint, new() { ["token"] = token, ["token_type_hint"] = "access_token" }).ConfigureAwait(false);
        return answer is null ? (null, $"the provider refuses to introspect the token with {error}")
            : answer.Flag("active") is null ? (null, "the provider does not say whether the token is active")
            : (answer, null);
    }

    /// <returns>Null if the issuer has no UserInfo endpoint, or refuses the token.</returns>
    public async Task<Claims?> GetUserAsync(string issuer, string token) =>
        (await issuers[issuer].Metadata.GetAsync().ConfigureAwait(false)).UserInfoEndpoint is [_, ..] endpoint
            ? await connection.GetUserAsync(endpoint, token).ConfigureAwait(false) : null;

    /// <summary>
    /// Some UserInfo endpoints accept whatever their issuer has signed, so they confirm only a JWT that differs from an
    /// ID token. Authentik's access tokens differ by "azp", which counts only for an issuer that was added for them.
    /// </summary>
    private bool LooksLikeIdToken(Claims jwt, string? type) => !jwt.IsAccessToken(type)
        && (jwt.Issuer != provider.Issuer ? jwt.Client is null : !jwt.Has("client_id") || jwt.Has("nonce"));

    /// <param name="unsigned">The claims of a JWT whose signature is not checked.</param>
    private async Task<ProviderAnswer> CheckOpaqueAsync(string token, Claims? unsigned)
    {
        var (claims, refusal) = await IntrospectAsync(token).ConfigureAwait(false);
        if (claims?.Flag("active") != true)
        {
            return Refuse(refusal ?? "the provider says the token is not active");
        }

        // Some providers introspect ID tokens too, so the answer about a JWT must have a scope.
        var isConfirmed = unsigned is null || claims.IsAccessToken(null);
        return FindFault(claims) ?? (!_audiences.Any(claims.IsFor) ? Refuse(TokenVerifier.OtherAudience)
            : !isConfirmed && LooksLikeIdToken(unsigned!, TokenVerifier.Read(token)?.Typ) ? Refuse(Unconfirmed)
            : await AcceptAsync(token, provider.Issuer, claims, claims, isConfirmed).ConfigureAwait(false));
    }

    private async ValueTask<ProviderAnswer> CheckSignedAsync(string token, Claims claims, string issuer)
    {
        var jwt = TokenVerifier.Read(token);
        if (await issuers[issuer].FindFaultAsync(jwt, _audiences).ConfigureAwait(false) is { } fault)
        {
            return fault;
        }

        var isConfirmed = claims.IsAccessToken(jwt!.Typ) && !provider.AlwaysIntrospects;
        if (issuer != provider.Issuer)
        {
            return LooksLikeIdToken(claims, jwt.Typ) ? Refuse(Unconfirmed)
                : await AcceptAsync(token, issuer, claims, null, isConfirmed).ConfigureAwait(false) with
                {
                    IsOfOtherIssuer = true,
                    HasOtherKey = await MainIssuer.FindFaultAsync(jwt, _audiences, reloadsKeys: false)
                        .ConfigureAwait(false) is not null,
                };
        }

        var more = (isConfirmed && claims.Has(SubjectClaim)) || provider.ClientSecret is null
            ? null : (await IntrospectAsync(token).ConfigureAwait(false)).Answer;
        return more switch
        {
            _ when more?.IsAccessToken(null) != true && LooksLikeIdToken(claims, jwt.Typ) => Refuse(Unconfirmed),
            null => null,
            _ when more.Flag("active") != true => isConfirmed ? LacksSubject() : Refuse(Unconfirmed),
            _ when more.Has("sub") && claims.Has("sub") && more.Text("sub") != claims.Text("sub") =>
                Refuse(OtherPerson),
            _ => FindFault(more),
        } ?? await AcceptAsync(token, issuer, claims, more, isConfirmed || more?.IsAccessToken(null) == true)
            .ConfigureAwait(false);
    }

    /// <summary>Finds the holder of a token whose issuer, audience and time are right.</summary>
    /// <param name="introspected">Supplies the claims that the token lacks.</param>
    /// <param name="isConfirmed">False if the UserInfo endpoint has yet to show that it is an access token.</param>
    private async ValueTask<ProviderAnswer> AcceptAsync(
        string token, string issuer, Claims claims, Claims? introspected, bool isConfirmed)
    {
        if (provider.AllowedClients.Text is not null
            && !provider.AllowedClients.Contains(claims.Client ?? introspected?.Client))
        {
            return Refuse("the token was issued to a client that is not allowed");
        }

        // Without the claim for access tokens, the usual one counts once UserInfo has confirmed it.
        var (own, usual) = (NameOf(SubjectClaim), NameOf(provider.SubjectClaim));
        if ((own ?? usual) is not { } subject)
        {
            return LacksSubject();
        }

        var holder = TokenHolder.Of(provider, subject, claims);
        holder = introspected is null || holder.AddressProblem is not null ? holder
            : holder.WithAddress(provider, introspected);
        string?[] subjects = provider.SubjectClaim != LoginProvider.UsualSubjectClaim ? [NameOf("sub")]
            : provider.AccessSubjectClaim is null ? [subject, NameOf(OktaSubjectClaim)] : [subject];
        var question = new UserQuestion(issuer, [.. subjects.OfType<string>()]);
        var answer = new ProviderAnswer(holder)
        {
            WasAsked = introspected is not null,
            Question = holder is { Address: null, AddressProblem: null } ? question : null,
            FormerSubject = usual != subject && usual?.Contains('@') == true ? provider.SubjectPrefix + usual : null,
        };
        return isConfirmed && own is not null ? answer
            : await AskUserAsync(token, answer, question).ConfigureAwait(false)
                ?? (isConfirmed ? LacksSubject() : Refuse(Unconfirmed));

        string? NameOf(string claim) => claims.Name(claim) ?? introspected?.Name(claim);
    }

    /// <summary>The answer counts only for the token's own subject (OpenID Connect Core §5.3.2).</summary>
    /// <returns>Null if there is no answer.</returns>
    private async Task<ProviderAnswer?> AskUserAsync(string token, ProviderAnswer accepted, UserQuestion question)
    {
        if (await GetUserAsync(question.Issuer, token).ConfigureAwait(false) is not { } user)
        {
            return null;
        }

        var holder = accepted.Question is null ? accepted.Holder! : accepted.Holder!.WithAddress(provider, user);
        return user.Name("sub") is not { } subject || !question.Subjects.Contains(subject) ? Refuse(OtherPerson)
            : accepted with
            {
                Holder = provider.SubjectClaim == LoginProvider.UsualSubjectClaim
                    ? holder with { Subject = provider.SubjectPrefix + subject } : holder,
                Question = null,
                WasAsked = true,
            };
    }

    private ProviderAnswer LacksSubject() => Refuse($"the token lacks the claim {SubjectClaim}");

    private ProviderAnswer? FindFault(Claims introspected) => introspected switch
    {
        _ when introspected.Has("iss") && !provider.HasIssuer(introspected.Issuer) => Refuse(TokenVerifier.OtherIssuer),
        _ when introspected.Has("aud") && !_audiences.Any(introspected.IsFor) => Refuse(TokenVerifier.OtherAudience),
        _ when introspected.Text("token_type")?.ToUpperInvariant() is not (null or "BEARER" or "ACCESS_TOKEN")
            || introspected.IsOfOtherKind => Refuse(OtherKind),
        _ when introspected.Has("cnf") => Refuse(Bound),
        _ => FindTimeFault(introspected),
    };

    private ProviderAnswer? FindTimeFault(Claims claims) =>
        claims.Time("exp") + TokenVerifier.ClockSkew < time.GetUtcNow() ? new(null, TokenVerifier.Expired, true)
        : claims.Time("nbf") - TokenVerifier.ClockSkew > time.GetUtcNow() ? Refuse(TokenVerifier.NotYetValid) : null;
}
