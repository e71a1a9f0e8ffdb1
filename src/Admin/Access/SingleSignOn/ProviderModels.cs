using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Access.SingleSignOn;

internal sealed record ProviderRequest(
    [property: Description("The provider's issuer URL. A missing field keeps its value, and an empty one is cleared")]
    string? Issuer = null,
    [property: Description("The id of the console's client at the provider")] string? ClientId = null,
    [property: Description("That client's secret. A new issuer needs it again")] string? ClientSecret = null,
    [property: Description(ProviderView.AudienceDescription)] string? Audience = null,
    [property: Description(ProviderView.MailClientDescription)] string? MailClientId = null,
    [property: Description(ProviderView.MailScopeDescription)] string? MailScope = null,
    [property: Description(ProviderView.AddressDescription)] string? AddressClaim = null,
    [property: Description(ProviderView.SubjectDescription)] string? SubjectClaim = null,
    [property: Description(ProviderView.RequiredDescription)] bool? Required = null)
{
    [Description(ProviderView.OtherIssuersDescription)]
    public IReadOnlyList<string>? OtherIssuers { get; init; }

    [Description(ProviderView.OtherAudiencesDescription)]
    public IReadOnlyList<string>? OtherAudiences { get; init; }

    [Description(ProviderView.AllowedClientsDescription)]
    public IReadOnlyList<string>? AllowedClients { get; init; }

    [Description(ProviderView.AccessSubjectClaimDescription)]
    public string? AccessSubjectClaim { get; init; }

    [Description(ProviderView.AlwaysIntrospectDescription)]
    public bool? AlwaysIntrospect { get; init; }

    [Description(ProviderView.TrustUnverifiedDescription)]
    public bool? TrustUnverified { get; init; }
}

internal sealed record ProviderView(
    [property: Description("Null for the provider of the host's administrators")] string? Tenant,
    string Issuer,
    string ClientId,
    bool HasClientSecret,
    [property: Description(ProviderView.AudienceDescription)] string? Audience,
    [property: Description(ProviderView.MailClientDescription)] string? MailClientId,
    [property: Description(ProviderView.MailScopeDescription)] string? MailScope,
    [property: Description(ProviderView.AddressDescription)] string? AddressClaim,
    [property: Description(ProviderView.SubjectDescription)] string SubjectClaim,
    [property: Description(ProviderView.RequiredDescription)] bool Required,
    [property: Description("Register it at the provider. Null without a web listener")] string? RedirectUri,
    [property: Description("The base URL for a SCIM client. Null for the host")] string? ScimUrl,
    [property: Description(ProviderView.OtherIssuersDescription)] IReadOnlyList<string>? OtherIssuers,
    [property: Description(ProviderView.OtherAudiencesDescription)] IReadOnlyList<string>? OtherAudiences,
    [property: Description(ProviderView.AllowedClientsDescription)] IReadOnlyList<string>? AllowedClients,
    [property: Description(ProviderView.AccessSubjectClaimDescription)] string? AccessSubjectClaim,
    [property: Description(ProviderView.AlwaysIntrospectDescription)] bool AlwaysIntrospect,
    [property: Description(ProviderView.TrustUnverifiedDescription)] bool TrustUnverified)
{
    public const string AudienceDescription =
        "The audience of access tokens for mail and calendars. Without it, tokens are not accepted";

    public const string MailClientDescription = "The public client that Thunderbird logs in with";

    public const string MailScopeDescription =
        "The scopes that Thunderbird asks for. Default: " + ThunderbirdAddOn.UsualScope;

    public const string AddressDescription =
        "The claim whose address is trusted at the first login. Default: email, if email_verified is true";

    public const string SubjectDescription = "The claim that identifies a person: sub (the default), or oid for Entra";

    public const string RequiredDescription = "The users' main passwords work nowhere. App passwords still do";

    public const string OtherIssuersDescription =
        "Further issuers of access tokens, which give each person the same subject";

    public const string OtherAudiencesDescription = "Further audiences of access tokens";

    public const string AllowedClientsDescription = "The only clients whose access tokens are accepted. Default: all";

    public const string AccessSubjectClaimDescription =
        "The claim in which access tokens have the subject, such as uid for Okta";

    public const string AlwaysIntrospectDescription =
        "Asks the provider about JWTs too, so that revoked ones are refused";

    public const string TrustUnverifiedDescription =
        "Trusts the claim email whatever email_verified says. People must be unable to edit it";
}

internal sealed record ProviderCheck(string Subject, bool Ok, string Message);

internal sealed record ProviderTest(bool Ok, IReadOnlyList<ProviderCheck> Checks);

internal sealed record UnlinkRequest([property: Description("The name of a user or an administrator")] string Name);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(ProviderRequest))]
[JsonSerializable(typeof(ProviderView))]
[JsonSerializable(typeof(ProviderTest))]
[JsonSerializable(typeof(UnlinkRequest))]
internal sealed partial class ProviderJson : JsonSerializerContext;
