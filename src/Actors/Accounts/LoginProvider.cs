using MailCluster.Shared;
using MailCluster.Shared.Tokens;

namespace MailCluster.Actors.Accounts;

/// <summary>The OpenID Connect provider of a tenant, or of the host's administrators.</summary>
/// <param name="Tenant">Null for the host.</param>
/// <param name="ClientId">The console's client id. It is the audience of ID tokens.</param>
internal sealed record LoginProvider(TenantId? Tenant, string Issuer, string ClientId)
{
    public const string UsualSubjectClaim = "sub";

    /// <summary>Each one has its own cached keys.</summary>
    public const int OtherIssuersMax = 8;

    /// <summary>Entra gives a person another "sub" in each application, but the same "oid".</summary>
    public static readonly IReadOnlyList<string> SubjectClaims = [UsualSubjectClaim, "oid"];

    public string? TenantName { get; init; }

    /// <summary>Null for a public client.</summary>
    public string? ClientSecret { get; init; }

    /// <summary>The audience of access tokens. If it is null, mail clients cannot log in with tokens.</summary>
    public string? Audience { get; init; }

    /// <summary>The public client that Thunderbird uses, or null.</summary>
    public string? MailClientId { get; init; }

    public string? MailScope { get; init; }

    /// <summary>A claim whose address is trusted. If it is null, "email" counts only with "email_verified".</summary>
    public string? AddressClaim { get; init; }

    public string SubjectClaim { get; init; } = UsualSubjectClaim;

    public bool IsRequired { get; init; }

    /// <summary>Further issuers of access tokens. Links are always stored under <see cref="Issuer"/>.</summary>
    public WordList OtherIssuers { get; init; }

    public WordList OtherAudiences { get; init; }

    /// <summary>The clients whose access tokens are accepted. An empty list accepts all.</summary>
    public WordList AllowedClients { get; init; }

    /// <summary>The claim of an access token that has the value of <see cref="SubjectClaim"/>, or null.</summary>
    public string? AccessSubjectClaim { get; init; }

    /// <summary>A JWT is treated like an opaque token.</summary>
    public bool AlwaysIntrospects { get; init; }

    /// <summary>The claim "email" counts whatever "email_verified" says.</summary>
    public bool TrustsUnverified { get; init; }

    public string[] Audiences => Audience is null ? [] : [Audience, .. OtherAudiences.ToArray()];

    /// <summary>The beginning of the stored subjects of this provider. Those of any other one do not count.</summary>
    public string SubjectPrefix => PrefixOf(Issuer, SubjectClaim);

    public static string PrefixOf(string issuer, string claim) => $"{issuer} {claim}=";

    public bool HasIssuer(string? issuer) => issuer == Issuer || OtherIssuers.Contains(issuer);

    /// <summary>Leaves out the secret.</summary>
    public override string ToString() => Issuer;
}
