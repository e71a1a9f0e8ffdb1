namespace MailCluster.Frontend.Tests.Admin;

/// <summary>The rows of <see cref="RoleTable"/> for new customers, names, invitations and bulk actions.</summary>
internal static class OnboardingRoles
{
    public static RoleRow[] Rows { get; } =
    [
        new("POST customers", Who.Host, "domain.add", """{"name":"new.{domain}","domain":"new.{domain}"}"""),
        new("POST user-access", Who.ResetPassword & ~Who.User, "user.password",
            """{"users":["{address}"],"access":"password"}"""),
        new("POST user-changes", Who.ChangeTenant, "user.suspend", """{"users":["{address}"],"action":"suspend"}"""),
        new("GET users/{address}/language", Who.ReadMailbox),
        new("PUT users/{address}/language", Who.ChangeMailbox, "user.language", """{"language":"de"}"""),
        new("GET tenants/{name}/language", Who.ReadTenant) { Path = "tenants/{tenant}/language" },
        new("PUT tenants/{name}/language", Who.ChangeTenant, "tenant.language", """{"language":"de"}""")
        {
            Path = "tenants/{tenant}/language",
        },
        new("GET users/{address}/name", Who.ReadMailbox),
        new("PUT users/{address}/name", Who.ChangeTenant, "user.name", """{"name":"Ann Lee"}"""),
    ];
}
