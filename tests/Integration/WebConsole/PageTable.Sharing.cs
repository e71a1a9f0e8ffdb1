namespace MailCluster.Integration.WebConsole;

internal static partial class PageTable
{
    private static PageRow[] SharingPages =>
    [
        new("/user/sharing?address={user}", Who.LoggedIn,
            new FormRow("folder", Who.Owners, "name=Sent&grantee=anyone&level=write&subfolders=on"),
            new FormRow("collection", Who.Owners, "collection=calendars/default&grantee=anyone&level=read"),
            new FormRow("remove", Who.Owners, "kind=calendar&name=default&grantee=anyone")) { Prepare = ShareAsync },
        new("/user/sharing/people?address={user}", Who.Owners) { IsShown = false },
        new("/user/sharing/received?address={user}", Who.LoggedIn, new FormRow("unhide", Who.Owners))
        {
            Prepare = ShareAsync,
        },
        new("/groups?tenant={tenant}", Who.Staff,
            new FormRow("add", Who.Admins, "name=all&address=all@{domain}&writers=tenant&members={user}"))
        {
            Prepare = AddGroupAsync,
        },
        new("/group?tenant={tenant}&name=buyers", Who.Staff,
            new FormRow("save", Who.Admins, "name=purchase&address=&writers=members"),
            new FormRow("join", Who.Admins, "members=bob@{domain}"),
            new FormRow("leave", Who.Admins, "member={user}"),
            new FormRow("remove", Who.Admins)) { Prepare = AddGroupAsync },
        new("/shared-mailboxes", Who.Staff, new FormRow("add", Who.Admins, "address=orders@{domain}&name=Orders"))
        {
            Prepare = ShareAsync,
        },
        new("/user/members?address=team@{domain}", Who.Staff,
            new FormRow("member", Who.Admins, "member=bob@{domain}&read=on"),
            new FormRow("remove", Who.Admins, "member={user}"),
            new FormRow("settings", Who.Admins, "copy=on"),
            new FormRow("revert", Who.Admins)) { Prepare = ShareAsync },
        new("/user/members?address={user}", Who.Staff, new FormRow("convert", Who.Admins)) { IsShown = false },
        new("/tenant/master-logins?tenant={tenant}", Who.Admins,
            new FormRow("grant", Who.Admins, "user={user}"), new FormRow("revoke", Who.Admins, "user={user}")),
    ];

    private static async Task AddGroupAsync(ConsoleTenant tenant) => await tenant.Site.ApiAsync(
        HttpMethod.Post, tenant.Fill("tenants/{tenant}/groups"),
        new { name = "buyers", address = $"buyers@{tenant.Domain}", members = new[] { tenant.User } });

    private static async Task ShareAsync(ConsoleTenant tenant)
    {
        string team = $"team@{tenant.Domain}";
        await tenant.Site.ApiAsync(HttpMethod.Post, "shared-mailboxes", new { address = team, name = "Sales team" });
        await tenant.Site.ApiAsync(
            HttpMethod.Put, $"shared-mailboxes/{team}/members/{tenant.User}", new { write = true, send = true });
        foreach ((string owner, string kind, string name, string grantee, string level) in
            ((string, string, string, string, string)[])
            [
                (tenant.User, "folder", "INBOX", tenant.Colleague, "write"),
                (tenant.User, "calendar", "default", "anyone", "busy"),
                (tenant.Colleague, "contacts", "default", tenant.User, "read"),
            ])
        {
            await tenant.Site.ApiAsync(HttpMethod.Post, $"users/{owner}/shares", new { kind, name, grantee, level });
        }
    }
}
