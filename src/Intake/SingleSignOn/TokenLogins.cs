using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Runtime;
using MailCluster.Remote.OpenId;
using MailCluster.Shared;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Tokens;
using MailCluster.Storage.Stores.Access.SingleSignOn;

namespace MailCluster.Intake.SingleSignOn;

/// <summary>
/// Checks the access tokens of mail and calendar clients. It finds the tenant first, and asks only that tenant's
/// provider. The caller applies the limits on failed logins.
/// </summary>
internal sealed class TokenLogins(
    ProviderClients clients, SubjectLinks links, SubjectStore subjects, LoginProviderStore providers,
    AccountDirectory directory, Predicate<string> isHostName, TimeProvider time)
{
    private const int AnswersMax = 20_000;

    /// <summary>The provider's answers are cached, so a revoked token still works for this long.</summary>
    private static readonly TimeSpan s_answerLifetime = TimeSpan.FromMinutes(1);

    private static readonly string[] s_addressClaims = ["email", "upn", "preferred_username"];

    /// <summary>Providers do not say why a token is inactive. One that was accepted before counts as expired.</summary>
    private readonly BoundedCache<(ProviderClient, string), (ProviderAnswer Answer, long Timestamp)> _accepted =
        new(AnswersMax, TimeSpan.FromDays(1), time);

    /// <param name="hostName">The name that an HTTP client has connected to.</param>
    /// <exception cref="Actors.Storage.StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<SaslAnswer> CheckAsync(SaslStep.CheckToken question, string? hostName = null)
    {
        var (token, claims) = (question.Token, TokenVerifier.Peek(question.Token));
        var tenant = question.User is { } user ? await TenantOfUserAsync(user)
            : (claims is null ? null : await TenantOfClaimsAsync(claims)) ?? await TenantOfHostAsync(hostName);
        if (tenant is null || await clients.FindAsync(tenant, CancellationToken.None)
            is not { Provider.Audience: not null } client)
        {
            return Refuse("no login provider that issues tokens for mail was found for this user");
        }

        var answer = await clients.CheckAsync(client, () => VerifyAsync(client, token, claims));
        var result = await JudgeAsync(client.Provider, answer, question.User);

        // UserInfo is asked only now, so that a linked user's JWT needs no request.
        if (result is SaslAnswer.Account { Identity: null } && answer is { Question: not null } incomplete)
        {
            answer = await clients.CheckAsync(client, () => CompleteAsync(client, token, incomplete));
            result = await JudgeAsync(client.Provider, answer, question.User);
        }

        return result;
    }

    private static (ProviderClient, string) KeyOf(ProviderClient client, string token) =>
        (client, Convert.ToBase64String(SHA256.HashData(Encoding.ASCII.GetBytes(token))));

    private async ValueTask<SaslAnswer> JudgeAsync(LoginProvider provider, ProviderAnswer? answer, string? named)
    {
        if (answer?.Holder is not { } holder)
        {
            return answer is null ? new SaslAnswer.Unavailable()
                : Refuse(answer.Refusal) with { IsExpired = answer.IsExpired };
        }

        if (answer.IsOfOtherIssuer)
        {
            return await AdmitByAddressAsync(provider, holder, mayLink: !answer.HasOtherKey);
        }

        return answer.FormerSubject is { } former && await IsLinkedAsync(named ?? holder.Address, former)
            ? await AdmitAsync(provider, holder with { Subject = former }, named)
            : await AdmitAsync(provider, holder, named);
    }

    /// <summary>A subject is unique only with its issuer, so that of a further issuer does not suffice.</summary>
    private async ValueTask<SaslAnswer> AdmitByAddressAsync(LoginProvider provider, TokenHolder holder, bool mayLink)
    {
        var refusal = Refuse(
            holder.AddressProblem ?? "the token of a further issuer needs the address and subject of a linked user");
        if (holder.Address is not { } address
            || await directory.FindLoginAsync(address, CancellationToken.None) is not { } user
            || (user.ProviderSubject != holder.Subject && !mayLink))
        {
            return refusal;
        }

        var result = await AdmitAsync(provider, holder, address);
        return result is SaslAnswer.Account { Identity: { } found } && found.Account != user.Id ? refusal : result;
    }

    private async ValueTask<bool> IsLinkedAsync(string? address, string subject) => address is not null
        && (await directory.FindLoginAsync(address, CancellationToken.None))?.ProviderSubject == subject;

    private static SaslAnswer.Account Refuse(string? why) => new(null) { Refusal = why };

    private async ValueTask<SaslAnswer> AdmitAsync(LoginProvider provider, TokenHolder holder, string? named)
    {
        var account = (named ?? holder.Address) is { } likely
            ? await directory.FindLoginAsync(likely, CancellationToken.None) : null;
        if (account?.ProviderSubject != holder.Subject)
        {
            var (login, refusal) = await links.FindAsync(provider, holder, isConsole: false);
            if (login is null)
            {
                return Refuse(refusal);
            }

            account = await directory.FindLoginAsync(login.Name, CancellationToken.None);
            account = account?.Id.Value == login.Id ? account : null;
        }

        if (account is not { Suspended: false, HasNoLogin: false } || account.Tenant != provider.Tenant)
        {
            return Refuse("the user is suspended, or has no login");
        }

        // The user's own devices have void tokens too, and must not cause a lockout.
        return SubjectLinks.IsVoid(account, holder) ? Refuse(SubjectLinks.VoidToken) with { IsExpired = true }
            : new SaslAnswer.Account(PasswordVerifier.Identity(account) with
            {
                Password = null,
                ProviderSubject = holder.Subject,
                VoidBefore = account.VoidBefore?.ToUnixTimeMilliseconds() ?? 0,
            });
    }

    private async ValueTask<ProviderAnswer> VerifyAsync(ProviderClient client, string token, Claims? claims)
    {
        var key = KeyOf(client, token);
        var wasAccepted = _accepted.TryGet(key, out var known);
        if (wasAccepted && time.GetElapsedTime(known.Timestamp) < s_answerLifetime
            && !(known.Answer.Holder!.Expires < time.GetUtcNow()))
        {
            return known.Answer;
        }

        var answer = await client.Tokens.CheckAsync(token, claims);
        if (answer.Holder is null)
        {
            return answer with { IsExpired = answer.IsExpired || wasAccepted };
        }

        if (answer.WasAsked)
        {
            // An opaque token without "iat" is at least as old as its first use.
            var issued = answer.Holder.Issued ?? (claims is not null ? null
                : wasAccepted ? known.Answer.Holder!.Issued : time.GetUtcNow());
            answer = answer with { Holder = answer.Holder with { Issued = issued } };
            _accepted.Set(key, (answer, time.GetTimestamp()));
        }

        return answer;
    }

    private async ValueTask<ProviderAnswer> CompleteAsync(ProviderClient client, string token, ProviderAnswer accepted)
    {
        var (key, answer) = (KeyOf(client, token), await client.Tokens.CompleteAsync(token, accepted));
        if (answer.Holder is not null)
        {
            // The answer of the introspection keeps its age.
            var since = accepted.WasAsked && _accepted.TryGet(key, out var old) ? old.Timestamp : time.GetTimestamp();
            _accepted.Set(key, (answer, since));
        }

        return answer;
    }

    private async ValueTask<TenantId?> TenantOfUserAsync(string user) => user.Contains('@')
        ? await links.TenantOfAsync(user) : (await directory.FindLoginAsync(user, CancellationToken.None))?.Tenant;

    /// <summary>Tenants can share an issuer, so that alone does not name one.</summary>
    private async ValueTask<TenantId?> TenantOfClaimsAsync(Claims claims)
    {
        var issuer = claims.Issuer;
        foreach (var claim in s_addressClaims)
        {
            if (await links.TenantOfAsync(claims.Name(claim)) is { } tenant
                && await clients.FindAsync(tenant, CancellationToken.None) is { } client
                && client.Provider.HasIssuer(issuer))
            {
                return tenant;
            }
        }

        var possible = LoginProvider.SubjectClaims
            .Select(claim => LoginProvider.PrefixOf(issuer ?? "", claim) + claims.Name(claim))
            .Append(LoginProvider.PrefixOf(issuer ?? "", "sub") + claims.Name(AccessTokenVerifier.OktaSubjectClaim));
        return await subjects.FindTenantAsync([.. possible], CancellationToken.None)
            ?? await links.TenantOfAsync(claims.Name("sub"));
    }

    /// <summary>
    /// An opaque token must reach no provider but its own. The path of a URL is no evidence, because another tenant
    /// could have sent the link.
    /// </summary>
    private async ValueTask<TenantId?> TenantOfHostAsync(string? hostName)
    {
        for (var name = hostName ?? ""; name.Contains('.') && !isHostName(name);
            name = name[(name.IndexOf('.') + 1)..])
        {
            if (await directory.FindTenantAsync(name, CancellationToken.None) is { } tenant)
            {
                return tenant;
            }
        }

        return await providers.FindOnlyTenantAsync(CancellationToken.None);
    }
}
