using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Admin.Access.WaysIn;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Plans;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Accounts.Provisioning;

internal sealed record TenantDefinition(
    [property: Description("Default: false")] bool? Suspended = null,
    [property: Description(LimitText.SizeForms + ", or none. Default: the plan's")] string? TotalStorage = null,
    [property: Description("A number of users, or none. Default: the plan's")] string? MaxUsers = null,
    [property: Description(TenantView.DmarcDescription + ". Default: junk")] string? Dmarc = null,
    [property: Description(TenantView.SearchIndexDescription)] bool SearchIndex = true,
    [property: Description(PlanText.FieldDescription)] string? Plan = null,
    [property: Description(TenantView.DomainsDescription)] string? MaxDomains = null);

internal sealed record DomainDefinition(
    [property: Description("The tenant; created if it does not exist. Default: the present one, or the domain's name")]
    string? Tenant = null,
    [property: Description(NewDomain.ProofDescription)] bool RequireProof = false);

internal sealed record UserDefinition(
    [property: Description("A new user needs this or a hash. Without both, the password stays as it is")]
    string? Password = null,
    [property: Description(NewUser.HashDescription)] string? Hash = null,
    [property: Description("False resumes the user. Without it, only the caller's own suspension is lifted")]
    bool? Suspended = null,
    [property: Description("The full name. Without it, the name stays as it is")] string? Name = null,
    [property: Description(PlanText.FieldDescription)] string? Plan = null,
    [property: Description(WayInView.EndDescription + ", if the password changes")] bool EndOtherAccess = false,
    [property: Description("Lifts no suspension if \"suspended\" is omitted")] bool KeepSuspension = false);

internal sealed record AliasDefinition(IReadOnlyList<string> Targets);

internal sealed record AdministratorDefinition(
    [property: Description("A new administrator needs one. Without it, the password stays as it is")]
    string? Password = null,
    [property: Description(RoleText.Forms + ". Default: tenant-admin with a tenant, else host-admin")]
    string? Role = null,
    [property: Description("The only tenant that the administrator can reach. Default: the caller's")]
    string? Tenant = null,
    [property: Description(WayInView.EndDescription + ", if the password changes")] bool EndOtherAccess = false);

/// <summary>The state of a resource after a PUT.</summary>
internal sealed record Provisioned<T>(T View, bool IsNew);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(TenantDefinition))]
[JsonSerializable(typeof(DomainDefinition))]
[JsonSerializable(typeof(UserDefinition))]
[JsonSerializable(typeof(AliasDefinition))]
[JsonSerializable(typeof(AdministratorDefinition))]
internal sealed partial class ProvisioningJson : JsonSerializerContext;
