namespace MailCluster.Frontend.Tests.Admin;

/// <summary>The rows of <see cref="RoleTable"/> for groups.</summary>
internal static class GroupRoles
{
    private const string Route = "tenants/{name}/groups";
    private const string All = "tenants/{tenant}/groups";
    private const string Add = $$"""POST {{All}} {"name":"Sales"}""";

    public static RoleRow[] Rows { get; } =
    [
        new($"GET {Route}", Who.ReadTenant) { Path = All, Before = [Add] },
        new($"POST {Route}", Who.ChangeTenant, "group.add", """{"name":"Sales","members":["{address}"]}""")
        {
            Path = All,
        },
        new($"GET {Route}/{{group}}", Who.ReadTenant) { Path = $"{All}/Sales", Before = [Add] },
        new($"PATCH {Route}/{{group}}", Who.ChangeTenant, "group.change", """{"address":"sales@{domain}"}""")
        {
            Path = $"{All}/Sales", Before = [Add],
        },
        new($"PATCH {Route}/{{group}}/members", Who.ChangeTenant, "group.members", """{"add":["{address}"]}""")
        {
            Path = $"{All}/Sales/members", Before = [Add],
        },
        new($"POST {Route}/{{group}}/preview", Who.ChangeTenant, null, """{"address":"sales@{domain}"}""")
        {
            Path = $"{All}/Sales/preview", Before = [Add],
        },
        new($"POST {Route}/{{group}}/members/preview", Who.ChangeTenant, null, """{"add":["{address}"]}""")
        {
            Path = $"{All}/Sales/members/preview", Before = [Add],
        },
        new($"GET {Route}/{{group}}/removal", Who.ReadAccess) { Path = $"{All}/Sales/removal", Before = [Add] },
        new($"DELETE {Route}/{{group}}", Who.ChangeTenant, "group.remove") { Path = $"{All}/Sales", Before = [Add] },
    ];
}
