namespace MailCluster.Frontend.Tests.Admin;

/// <summary>The rows of <see cref="RoleTable"/> for login names. The tenant's name serves as the login name.</summary>
internal static class LoginNameRoles
{
    public const string Add = $"PUT {Path} {Holder}";

    private const string Path = "login-names/{tenant}";
    private const string Holder = """{"address":"{address}"}""";

    public static RoleRow[] Rows { get; } =
    [
        new("GET login-names", Who.ReadHost),
        new("PUT login-names/{name}", Who.Host, "login-name.add", Holder) { Path = Path },
        new("DELETE login-names/{name}", Who.Host, "login-name.remove") { Path = Path, Before = [Add] },
        new("POST imports/login-names", Who.Host, "login-name.import", """
            {"names":[{"name":"{tenant}-2","address":"{address}"}]}
            """),
        new("GET users/{address}/login-names", Who.ReadMailbox),
        new("GET default-login-domain", Who.ReadHost),
        new("PUT default-login-domain", Who.Host, "login-name.default-domain", """{"domain":"{domain}"}"""),
    ];
}
