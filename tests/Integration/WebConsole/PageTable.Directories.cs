namespace MailCluster.Integration.WebConsole;

internal static partial class PageTable
{
    // The test's DNS has no SRV record, so tests and syncs end with a message and contact no server.
    private static PageRow[] DirectoryPages =>
    [
        new("/tenant/directory?tenant={tenant}", Who.Staff,
            new FormRow("save", Who.Admins, "servers=ldap.{domain}&account=cn%3Dreader&password=secret&interval=off"),
            new FormRow("test", Who.Admins), new FormRow("preview", Who.Admins), new FormRow("sync", Who.Admins),
            new FormRow("relink", Who.Admins), new FormRow("divert", Who.Admins), new FormRow("remove", Who.Admins))
        {
            Prepare = static async tenant =>
            {
                await tenant.Site.ApiAsync(
                    HttpMethod.Put, $"tenants/{tenant.Name}/directory", new { interval = "off" });
                await tenant.Site.ApiAsync(HttpMethod.Post, $"tenants/{tenant.Name}/directory/sync", new { });
            },
        },
    ];
}
