using MailCluster.Actors.Accounts;
using MailCluster.Admin.Operations;
using MailCluster.Remote.OpenId;
using MailCluster.Remote.Routing;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Tokens;

namespace MailCluster.Admin.Access.SingleSignOn;

/// <summary>Applies a request to the settings of a login provider, and checks the result.</summary>
internal static class ProviderRules
{
    private const int IssuerLengthMax = 255;
    private const int TextLengthMax = 1000;

    /// <summary>
    /// A new issuer keeps neither the secret, which would be sent there, nor the former provider's other issuers.
    /// </summary>
    public static LoginProvider Apply(LoginProvider before, ProviderRequest request)
    {
        var issuer = request.Issuer?.Trim() ?? before.Issuer;
        return before with
        {
            Issuer = issuer,
            ClientId = request.ClientId?.Trim() ?? before.ClientId,
            ClientSecret = Merge(request.ClientSecret, issuer == before.Issuer ? before.ClientSecret : null),
            Audience = Merge(request.Audience, before.Audience),
            MailClientId = Merge(request.MailClientId, before.MailClientId),
            MailScope = Merge(request.MailScope, before.MailScope),
            AddressClaim = Merge(request.AddressClaim, before.AddressClaim),
            SubjectClaim = Merge(request.SubjectClaim, before.SubjectClaim) ?? LoginProvider.UsualSubjectClaim,
            IsRequired = request.Required ?? before.IsRequired,
            OtherIssuers = Merge(request.OtherIssuers, issuer == before.Issuer ? before.OtherIssuers : default),
            OtherAudiences = Merge(request.OtherAudiences, before.OtherAudiences),
            AllowedClients = Merge(request.AllowedClients, before.AllowedClients),
            AccessSubjectClaim = Merge(request.AccessSubjectClaim, before.AccessSubjectClaim),
            AlwaysIntrospects = request.AlwaysIntrospect ?? before.AlwaysIntrospects,
            TrustsUnverified = request.TrustUnverified ?? before.TrustsUnverified,
        };
    }

    public static Refusal? Check(LoginProvider wanted, GuardedHttp guard) =>
        CheckIssuer("The issuer", wanted.Issuer, wanted, guard) ?? CheckValues(wanted)
        ?? wanted.OtherIssuers.ToArray().Select(issuer => CheckIssuer("A further URL", issuer, wanted, guard))
            .FirstOrDefault(static refusal => refusal is not null);

    private static Refusal? CheckValues(LoginProvider wanted) => wanted switch
    {
        { ClientId: "" } => Refusal.Invalid("The client id", "Enter the id of the console's client at the provider."),
        _ when new[]
        {
            wanted.ClientId, wanted.ClientSecret, wanted.Audience, wanted.MailClientId, wanted.MailScope,
            wanted.AddressClaim, wanted.OtherIssuers.Text, wanted.OtherAudiences.Text, wanted.AllowedClients.Text,
            wanted.AccessSubjectClaim,
        }.Any(static text => text is not null && (text.Length > TextLengthMax || PasswordText.HasControl(text))) =>
            Refusal.Invalid("A setting", $"Use at most {TextLengthMax} characters and no control characters."),
        _ when !LoginProvider.SubjectClaims.Contains(wanted.SubjectClaim) =>
            Refusal.Invalid("The subject claim", "Use sub, or oid for Entra."),
        _ when wanted.OtherIssuers.ToArray().Length > LoginProvider.OtherIssuersMax =>
            Refusal.Invalid("A further URL", $"Name at most {LoginProvider.OtherIssuersMax} other issuers."),
        _ when wanted.Audiences.Contains(wanted.ClientId) => Refusal.Invalid(
            "The audience", "It must differ from the client id, or an ID token could pass as an access token."),
        { Tenant: null } and ({ Audience: not null } or { IsRequired: true }) => Refusal.Invalid(
            "The request", "The host's provider has no audience and cannot be required. Name a tenant for these."),
        { Audience: null, MailClientId: not null } =>
            Refusal.Invalid("The audience", "Thunderbird's tokens are accepted only with an audience."),
        _ => null,
    };

    private static Refusal? CheckIssuer(string title, string issuer, LoginProvider wanted, GuardedHttp guard) =>
        (issuer switch
        {
            _ when issuer.Length > IssuerLengthMax || issuer.Any(static one => one is <= ' ' or > '~')
                || ProviderConnection.ParseUrl(issuer) is not { Query: "" } =>
                "Use the provider's https URL, without a password or a query.",
            _ when issuer.Contains("/.well-known/", StringComparison.OrdinalIgnoreCase) =>
                "Leave out /.well-known/openid-configuration.",
            _ => wanted.Tenant is null ? null : guard.FindObstacle(new(issuer)),
        }) is { } fault ? Refusal.Invalid(title, fault) : null;

    private static WordList Merge(IReadOnlyList<string>? given, WordList before) =>
        given is null ? before : WordList.Of(given);

    private static string? Merge(string? given, string? before) =>
        given is null ? before : given.Trim() is { Length: > 0 } text ? text : null;
}
