namespace MailCluster.Frontend.Tests.Admin;

/// <summary>The rows of <see cref="RoleTable"/> for old mail. The test's DNS server does not know old.test.</summary>
internal static class OldMailRoles
{
    public const string Query = """{"oldAddress":"ann@old.test"}""";
    public const string Login = $$"""{"server":"imap.old.test","user":"ann","password":"{{RoleTable.Secret}}"}""";

    private const string Start = "POST users/{address}/old-mail " + Login;

    public static RoleRow[] Rows { get; } =
    [
        new("POST users/{address}/old-mail/server", Who.ChangeMailbox, Body: Query),
        new("POST users/{address}/old-mail/test", Who.ChangeMailbox, "old-mail.test", Login),
        new("POST users/{address}/old-mail", Who.ChangeMailbox, "old-mail.start", Login),
        new("GET users/{address}/old-mail", Who.ReadMailbox) { Before = [Start] },
        new("POST users/{address}/old-mail/stop", Who.ChangeMailbox, "old-mail.stop") { Before = [Start] },
        new("POST old-mail", Who.ChangeTenant, "old-mail.start", $$"""
            {"accounts":[{"address":"{address}","password":"{{RoleTable.Secret}}","server":"imap.old.test"}]}
            """),
        new("GET tenants/{name}/old-mail", Who.ReadTenant) { Path = "tenants/{tenant}/old-mail", Before = [Start] },
    ];
}
