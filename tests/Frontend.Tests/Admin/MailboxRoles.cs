namespace MailCluster.Frontend.Tests.Admin;

/// <summary>The rows of <see cref="RoleTable"/> for the expiry of Trash and Junk, and for archive copies.</summary>
internal static class MailboxRoles
{
    public const string Expiry = """{"trash":"30d","junk":"none"}""";
    public const string Archive = """{"address":"archive@far.test"}""";

    public static RoleRow[] Rows { get; } =
    [
        new("GET tenants/{name}/expiry", Who.ReadTenant) { Path = "tenants/{tenant}/expiry" },
        new("PATCH tenants/{name}/expiry", Who.ChangeTenant, "tenant.expiry", Expiry)
        {
            Path = "tenants/{tenant}/expiry",
        },
        new("GET tenants/{name}/archive", Who.ReadTenant) { Path = "tenants/{tenant}/archive" },
        new("PUT tenants/{name}/archive", Who.ChangeTenant, "archive.set", Archive)
        {
            Path = "tenants/{tenant}/archive",
        },
        new("DELETE tenants/{name}/archive", Who.ChangeTenant, "archive.remove")
        {
            Path = "tenants/{tenant}/archive", Before = ["PUT tenants/{tenant}/archive " + Archive],
        },
    ];
}
