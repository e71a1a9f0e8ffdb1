namespace MailCluster.Frontend.Tests.Admin;

/// <summary>The rows of <see cref="RoleTable"/> for renames, sessions, exports, restores and PUT.</summary>
internal static class ManagementRoles
{
    private const string Storage = """{"storage":"1G"}""";
    private const string Administrator = $$"""{"tenant":"{tenant}","password":"{{RoleTable.Secret}}"}""";
    private const string ProtocolLog = """{"user":"{address}"}""";
    private const string SecondTenant = """POST tenants {"name":"{tenant}-2"}""";

    public static RoleRow[] Rows { get; } =
    [
        new("POST users/{address}/rename", Who.ChangeTenant, "user.rename", """{"name":"lee@{domain}"}"""),
        new("POST domains/{domain}/rename", Who.Host, "domain.rename", """{"name":"new.{domain}"}"""),
        new("POST domains/{domain}/move", Who.Host, "domain.move", """{"tenant":"{tenant}-2"}""")
        {
            Before = [SecondTenant],
        },
        new("POST tenants/{name}/rename", Who.Host, "tenant.rename", """{"name":"new {tenant}"}""")
        {
            Path = "tenants/{tenant}/rename",
        },
        new("GET users/{address}/references", Who.ReadMailbox),
        new("GET users/{address}/removal", Who.ReadAccess),
        new("GET domains/{domain}/removal", Who.ReadTenant),
        new("GET aliases/{address}/removal", Who.ReadAccess)
        {
            Path = "aliases/info@{domain}/removal",
            Before = ["""POST aliases {"address":"info@{domain}","targets":["{address}"]}"""],
        },
        new("GET tenants/{name}/removal", Who.Host) { Path = "tenants/{tenant}-2/removal", Before = [SecondTenant] },
        new("GET users/{address}/sessions", Who.ReadMailbox),
        new("DELETE users/{address}/sessions", Who.ResetPassword, "user.end-sessions"),
        new("DELETE users/{address}/sessions/{id}", Who.ResetPassword, "user.end-sessions")
        {
            Path = "users/{address}/sessions/a-1",
        },
        new("GET top", Who.ReadHost),
        new("POST protocol-logs", Who.Host, "protocol-log.start", ProtocolLog),
        new("GET protocol-logs", Who.ReadHost),
        new("GET protocol-logs/{id}", Who.Host, "protocol-log.read") { Before = [$"POST protocol-logs {ProtocolLog}"] },
        new("DELETE protocol-logs/{id}", Who.Host, "protocol-log.stop")
        {
            Before = [$"POST protocol-logs {ProtocolLog}"],
        },
        new("GET mailboxes/{address}/export", Who.ChangeMailbox, "mailbox.export"),
        new("GET mailboxes/{address}/export/preview", Who.ChangeMailbox),
        new("GET tenants/{name}/export/preview", Who.ChangeTenant) { Path = "tenants/{tenant}/export/preview" },
        new("POST mailboxes/{address}/export", Who.Host, "mailbox.export", """{"passphrase":"a long passphrase"}"""),
        new("POST tenants/{name}/export", Who.Host, "tenant.export", """{"passphrase":"a long passphrase"}""")
        {
            Path = "tenants/{tenant}/export",
        },
        new("POST tenants/{name}/settings/import", Who.ChangeTenant, "settings.import", """
            {"entries":[{"domain":"{domain}","user":"postmaster","tables":{"account":[{"display_name":"P"}]}}],
             "domains":[]}
            """) { Path = "tenants/{tenant}/settings/import" },
        new("GET tenants/{name}/move", Who.Host) { Path = "tenants/{tenant}/move" },
        new("GET moves/{kind}/{name}/settings", Who.Host, "settings.export")
        {
            Path = "moves/user/{address}/settings?rows=true",
        },
        new("POST moves/{kind}/{name}/settings", Who.Host, "settings.move", """
            {"changes":[{"feature":"subjects in the trace","table":"tenant_trace","key":"","digest":null,"rows":[{}]}]}
            """) { Path = "moves/tenant/{tenant}/settings" },
        new("GET users/{address}/move/collections", Who.Host),
        new("POST users/{address}/move/items", Who.Host, "collection.export", """{"kind":0,"name":"","items":[]}"""),
        new("POST users/{address}/move/collections", Who.Host, "collection.move", """
            {"kind":1,"name":"work","properties":{}}
            """) { Before = ["""POST moves {"state":"held","users":["{address}"]}"""] },
        new("GET tenants/{name}/export", Who.ChangeTenant, "tenant.export") { Path = "tenants/{tenant}/export" },
        new("GET backups", Who.ReadHost),
        new("POST restores/preview", Who.Host, null, """{"backup":"none","tenant":"{tenant}"}""") { Status = 404 },
        new("GET restores", Who.ReadHost),
        new("GET restores/{id}", Who.ReadHost) { Path = "restores/1", Status = 404 },
        new("POST restores", Who.Host, null, """{"backup":"none","tenant":"{tenant}"}""") { Status = 404 },
        new("POST restores/upload", Who.Host, null, "garbage") { Status = 400 },
        new("PUT tenants/{name}", Who.Host, "tenant.change", """{"maxUsers":"9"}""") { Path = "tenants/{tenant}" },
        new("PUT domains/{domain}", Who.ChangeTenant, "domain", """{"tenant":"{tenant}"}""")
        {
            Path = "domains/new.{domain}",
        },
        new("PUT users/{address}", Who.ChangeTenant, "user.password", $$"""{"password":"{{RoleTable.Secret}}"}"""),
        new("PUT aliases/{address}", Who.ChangeTenant, "alias.change", """{"targets":["postmaster@{domain}"]}""")
        {
            Path = "aliases/info@{domain}",
            Before = ["""POST aliases {"address":"info@{domain}","targets":["{address}"]}"""],
        },
        new("PUT quotas/tenants/{name}", Who.Host, "quota.set", Storage) { Path = "quotas/tenants/{tenant}" },
        new("PUT quotas/domains/{name}", Who.ChangeTenant, "quota.set", Storage) { Path = "quotas/domains/{domain}" },
        new("PUT quotas/mailboxes/{name}", Who.ChangeTenant, "quota.set", Storage)
        {
            Path = "quotas/mailboxes/{address}",
        },
        new("PUT administrators/{name}", Who.ChangeTenant, "admin.add", Administrator)
        {
            Path = "administrators/boss@{domain}",
        },
        new("GET tenants/{name}/second-factor", Who.ReadTenant) { Path = "tenants/{tenant}/second-factor" },
        new("GET users/{address}/sessions/{id}", Who.ReadMailbox) { Path = "users/{address}/sessions/a-1" },
        new("GET users/{address}/suspension", Who.ReadMailbox),
        new("GET users/{address}/app-passwords/{name}", Who.ReadMailbox)
        {
            Before = ["""POST users/{address}/app-passwords {"name":"phone"}"""],
        },
        new("GET domains/{domain}/keys/{selector}", Who.ReadTenant) { Before = ["POST domains/{domain}/keys"] },
        new("GET cluster/nodes/{name}", Who.ReadHost) { Path = "cluster/nodes/a", Status = 404 },
    ];
}
