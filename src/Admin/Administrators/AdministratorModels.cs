using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Administrators;

internal sealed record AdministratorView(
    string Name,
    [property: Description(RoleText.Forms)] string Role,
    [property: Description("Null for staff of the host")] string? Tenant,
    bool HasSecondFactor,
    DateTimeOffset Created);

internal sealed record NewAdministrator(
    [property: Description("The login name. A tenant must choose an address in one of its domains")] string Name,
    [property: Description("8 to 1024 characters")] string Password,
    [property: Description(RoleText.Forms + ". Default: tenant-admin with a tenant, else host-admin")]
    string? Role = null,
    [property: Description("The only tenant that the administrator can reach. Default: the caller's")]
    string? Tenant = null);

internal sealed record AdministratorPassword([property: Description("8 to 1024 characters")] string Password);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<AdministratorView>))]
[JsonSerializable(typeof(NewAdministrator))]
[JsonSerializable(typeof(AdministratorPassword))]
internal sealed partial class AdministratorJson : JsonSerializerContext;
