using MailCluster.Frontend.Tests.Admin;

namespace MailCluster.Frontend.Tests.Accounts.Ldap;

/// <summary>The rows of <see cref="RoleTable"/>. The test's DNS has no SRV record, so no server is contacted.</summary>
internal static class DirectoryRoles
{
    private const string Route = "tenants/{name}/directory";
    private const string Own = "tenants/{tenant}/directory";
    private const string Settings =
        $$"""{"bindDn":"cn=reader","bindPassword":"{{RoleTable.Secret}}","interval":"off"}""";
    private const string Connect = $"PUT {Own} {Settings}";

    public static RoleRow[] Rows { get; } =
    [
        new($"GET {Route}", Who.ReadTenant) { Path = Own, Before = [Connect] },
        new($"PUT {Route}", Who.ChangeTenant, "directory.set", Settings) { Path = Own },
        new($"DELETE {Route}", Who.ChangeTenant, "directory.remove") { Path = Own, Before = [Connect] },
        new($"POST {Route}/test", Who.ChangeTenant, null, "{}") { Path = $"{Own}/test", Before = [Connect] },
        new($"POST {Route}/sync", Who.ChangeTenant, null, "{}") { Path = $"{Own}/sync", Before = [Connect] },
    ];
}
