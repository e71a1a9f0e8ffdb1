using MailCluster.Actors.Accounts;
using MailCluster.Remote.Routing;
using MailCluster.Shared.Tokens;

namespace MailCluster.Remote.OpenId;

/// <summary>The settings of the connections to login providers.</summary>
internal sealed record ProviderOptions : GuardOptions;

/// <summary>The person whom a token names.</summary>
/// <param name="Subject">The stored form, which includes the issuer.</param>
/// <param name="Address">Null unless the provider vouches for one.</param>
internal sealed record TokenHolder(string Subject, string? Address, DateTimeOffset? Expires)
{
    public DateTimeOffset? Issued { get; init; }

    /// <summary>A clause that says why the address that the provider has sent does not count, or null.</summary>
    public string? AddressProblem { get; init; }

    public static TokenHolder Of(LoginProvider provider, string subject, Claims claims) =>
        new TokenHolder(provider.SubjectPrefix + subject, null, claims.Time("exp")) { Issued = claims.Time("iat") }
            .WithAddress(provider, claims);

    /// <summary>Takes the address from the claims, unless one is known.</summary>
    public TokenHolder WithAddress(LoginProvider provider, Claims claims) =>
        (Address ?? claims.Address(provider.AddressClaim, provider.TrustsUnverified)) is { } address
            ? this with { Address = address, AddressProblem = null }
        : claims.Flag("email_verified") == false && claims.Address(provider.AddressClaim, true) is not null
            ? this with { AddressProblem = "there is no verified address: the provider sends email_verified as false" }
        : this;
}

/// <summary>What the answer of the UserInfo endpoint is compared with.</summary>
/// <param name="Subjects">The values that its "sub" may have.</param>
internal sealed record UserQuestion(string Issuer, string[] Subjects);

/// <summary>The result of a check. It has a holder or a refusal.</summary>
/// <param name="Refusal">A clause that explains the refusal. It never quotes a token.</param>
internal sealed record ProviderAnswer(TokenHolder? Holder, string? Refusal = null, bool IsExpired = false)
{
    /// <summary>True if the check took a request to the provider, so that the result is worth caching.</summary>
    public bool WasAsked { get; init; }

    /// <summary>Not null if the token has no address, and the UserInfo endpoint has not been asked yet.</summary>
    public UserQuestion? Question { get; init; }

    /// <summary>The subject that such a token had before the provider got a subject claim for access tokens.</summary>
    public string? FormerSubject { get; init; }

    public bool IsOfOtherIssuer { get; init; }

    /// <summary>The token was signed with a key that the main issuer does not publish.</summary>
    public bool HasOtherKey { get; init; }

    public static ProviderAnswer Refuse(string why) => new(null, why);
}

/// <summary>The provider is down or wrongly set up. The message says how, and never quotes a token.</summary>
internal sealed class ProviderException(string message) : Exception(message);
