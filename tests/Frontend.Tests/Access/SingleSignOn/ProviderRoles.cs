using MailCluster.Frontend.Tests.Admin;

namespace MailCluster.Frontend.Tests.Access.SingleSignOn;

/// <summary>The rows of <see cref="RoleTable"/>. The test's DNS has no address for the issuer.</summary>
internal static class ProviderRoles
{
    public const string Settings = $$"""
        {"issuer":"https://id.far.test","clientId":"console","clientSecret":"{{RoleTable.Secret}}","audience":"mail",
         "mailClientId":"thunderbird","mailScope":"mail","addressClaim":"upn","subjectClaim":"oid","required":false}
        """;

    private const string Own = "login-provider?tenant={tenant}";
    private const string Connect = $"PATCH {Own} {Settings}";

    private const string AddFormerUser = """
        POST tenants/{tenant}/settings/import {"domains":["{domain}","second.{domain}"],
         "entries":[{"tables":{"former_user":[{"person":"1","address":"{address}","removed":"4000000000000"}]}}]}
        """;

    public static RoleRow[] Rows { get; } =
    [
        new("GET login-provider", Who.ReadAccess) { Path = Own, Before = [Connect] },
        new("PATCH login-provider", Who.ChangeTenant, "sso.set", Settings) { Path = Own },
        new("DELETE login-provider", Who.ChangeTenant, "sso.remove") { Path = Own, Before = [Connect] },
        new("POST login-provider/test", Who.ChangeTenant)
        {
            Path = "login-provider/test?tenant={tenant}", Before = [Connect],
        },
        new("POST login-provider/unlink", Who.ChangeTenant, "sso.unlink", """{"name":"{address}"}"""),
        new("GET tenants/{tenant}/former-users", Who.ReadAccess),
        new("DELETE tenants/{tenant}/former-users/{address}", Who.ChangeTenant, "sso.forget")
        {
            Before = [AddFormerUser],
        },
    ];
}
