namespace MailCluster.Frontend.Tests.Admin;

/// <summary>The rows of <see cref="RoleTable"/> for master logins.</summary>
internal static class MasterLoginRoles
{
    private const string Grant = "PUT users/{address}/master-login";

    public static RoleRow[] Rows { get; } =
    [
        new("GET tenants/{name}/master-logins", Who.ReadAccess) { Path = "tenants/{tenant}/master-logins" },
        new(Grant, Who.ChangeTenant, "master-login.grant"),
        new("DELETE users/{address}/master-login", Who.ChangeTenant, "master-login.revoke") { Before = [Grant] },
    ];
}
