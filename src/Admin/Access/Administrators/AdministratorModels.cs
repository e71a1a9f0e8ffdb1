using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Admin.Access.WaysIn;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Access.Administrators;

internal sealed record AdministratorView(
    string Name,
    [property: Description(RoleText.Forms)] string Role,
    [property: Description("Null for staff of the host")] string? Tenant,
    bool HasSecondFactor,
    DateTimeOffset Created)
{
    [Description("The permanent id. It is that of the user, if there is one")]
    public string? Id { get; init; }

    [Description("The address of the tenant's user who is the same person, or null")]
    public string? User { get; init; }

    [Description("The administrator cannot log in, because that user is suspended, contained, removed or converted")]
    public bool Locked { get; init; }
}

internal sealed record AdministratorUser(
    [property: Description("The address of a user of the administrator's tenant, or none")] string User)
{
    public const string None = "none";
}

internal sealed record NewAdministrator(
    [property: Description("The login name. A tenant must choose an address in one of its domains")] string Name,
    [property: Description("8 to 1024 characters")] string Password,
    [property: Description(RoleText.Forms + ". Default: tenant-admin with a tenant, else host-admin")]
    string? Role = null,
    [property: Description("The only tenant that the administrator can reach. Default: the caller's")]
    string? Tenant = null);

internal sealed record AdministratorPassword([property: Description("8 to 1024 characters")] string Password)
{
    [Description(WayInView.EndDescription)]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool EndOtherAccess { get; init; }
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<AdministratorView>))]
[JsonSerializable(typeof(NewAdministrator))]
[JsonSerializable(typeof(AdministratorUser))]
[JsonSerializable(typeof(AdministratorPassword))]
internal sealed partial class AdministratorJson : JsonSerializerContext;
