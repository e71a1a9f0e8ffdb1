namespace MailCluster.Integration.WebConsole;

/// <summary>The pages about the service, the directory and single users.</summary>
internal static partial class PageTable
{
    private const string Limits = "storage=1+GiB&warning=80%25&retention=365+days&shorten=on";

    private static PageRow[] ServicePages =>
    [
        new("/overview", Who.HostStaff),
        new("/sources", Who.HostStaff),
        new("/busiest", Who.HostStaff),
        new("/cluster", Who.HostStaff, new FormRow("drain", Who.Host, "node=mx1.example.test") { Status = 404 }),
        new("/queue", Who.HostStaff, new FormRow("retry", Who.Host), new FormRow("release", Who.Host)),
        new("/queue/message?id={entry}", Who.HostStaff,
            new FormRow("retry", Who.Host), new FormRow("hold", Who.Host), new FormRow("release", Who.Host),
            new FormRow("remove", Who.Host, "bounce=on"))
        {
            Prepare = ConsoleMail.QueueAsync,
        },
        new("/trace", Who.Staff) { Prepare = ConsoleMail.DeliverAndDeleteAsync },
        new("/trace/events", Who.Staff) { Prepare = ConsoleMail.DeliverAndDeleteAsync },
        new("/tenant/trace?tenant={tenant}", Who.Staff, new FormRow("save", Who.Admins, "subjects=on")),
        new("/tenant/expiry?tenant={tenant}", Who.Staff, new FormRow("save", Who.Admins, "trash=30&junk=")),
        new("/tenant/archive?tenant={tenant}", Who.Staff, new FormRow("save", Who.Admins, "archive={user}")),
        new("/search?find=test", Who.Staff) { Viewer = Who.Host },
        new("/tenants/names", Who.Staff) { IsShown = false },
        new("/domains/stuck", Who.Staff) { Viewer = Who.Host },
        new("/domains/stuck?tenant={tenant}&step=old-mail", Who.Staff) { IsShown = false },
        new("/domain/setup?domain={domain}", Who.Staff,
            new FormRow("user", Who.Admins, "address=guided&password={password}"),
            new FormRow("copied", Who.Admins), new FormRow("skip", Who.Admins),
            new FormRow("routing", Who.Admins, "routing=remote")),
        new("/domains/unreachable", Who.Staff),
        new("/usage", Who.Staff),
        new("/usage?domain={domain}", Who.Staff) { IsShown = false },
        new("/usage?tenant={tenant}", Who.Staff) { IsShown = false },
    ];

    private static PageRow[] UserAndDomainPages =>
    [
        new("/tenants", Who.Staff) { Viewer = Who.Host },
        new("/tenants/new", Who.Host, new FormRow("add", Who.Host, "name=New+{tenant}&users=5&storage=1+GiB")),
        new("/tenant?tenant={tenant}", Who.Staff),
        new("/tenant/limits?tenant={tenant}", Who.Host,
            new FormRow("save", Who.Host, "users=9&storage=2+GiB&dmarc=refuse&index=on"),
            new FormRow("limits", Who.Host, Limits), new FormRow("suspend", Who.Host), new FormRow("resume", Who.Host),
            new FormRow("remove", Who.Host) { Status = 409 }),
        new("/domains", Who.Staff),
        new("/domains?tenant={tenant}", Who.Staff) { IsShown = false },
        new("/domains/new", Who.Admins, new FormRow("add", Who.Admins, "domain=other.{domain}&tenant={tenant}")),
        new("/domain?domain={domain}", Who.Staff,
            new FormRow("routing", Who.Admins, "routing=remote"), new FormRow("reset-routing", Who.Host),
            new FormRow("gateway", Who.Host, "networks=192.0.2.0/24")),
        new("/domain/settings?domain={domain}", Who.Staff,
            new FormRow("limits", Who.Admins, Limits), new FormRow("remove", Who.Admins, "name={domain}")),
        new("/domain/removed?domain={domain}", Who.Staff, new FormRow("restore", Who.Admins, "address=gone@{domain}"))
        {
            Prepare = RemoveUserAsync,
        },
        new("/aliases", Who.Staff) { Prepare = AddInfoAliasAsync },
        new("/aliases/new", Who.Admins, new FormRow("add", Who.Admins, "address=team@{domain}&targets={user}")),
        new("/alias?address=info@{domain}", Who.Staff,
            new FormRow("save", Who.Admins, "targets={user}"), new FormRow("remove", Who.Admins))
        {
            Prepare = AddInfoAliasAsync,
        },
        new("/users", Who.Staff),
        new("/users?domain={domain}", Who.Staff) { IsShown = false },
        new("/users/new", Who.Admins, new FormRow("add", Who.Admins, "address=carol@{domain}")),
        new("/users/import", Who.Admins,
            new FormRow("preview", Who.Admins, "tenant={tenant}") { File = "address\ndora@{domain}\n" }),

        // Only a preview can produce this form. ConsoleImportTests sends it, also as another tenant.
        new("/users/import", Who.Admins, new FormRow("import", Who.Admins, "content=stale") { Status = 409 })
        {
            IsShown = false,
        },
    ];

    private static PageRow[] UserPages =>
    [
        new("/user?address={user}", Who.LoggedIn,
            new FormRow("limits", Who.Admins, Limits), new FormRow("suspend", Who.Admins),
            new FormRow("lift", Who.Admins),
            new FormRow("resume", Who.Admins), new FormRow("remove", Who.Admins)),
        new("/user/password?address={user}", Who.Staff, new FormRow("reset", Who.Staff)),
        new("/user/app-passwords?address={user}", Who.LoggedIn,
            new FormRow("add", Who.Owners, "name=Laptop"), new FormRow("revoke", Who.LoggedIn, "name=Work+phone"))
        {
            Prepare = tenant => tenant.Site.ApiAsync(
                HttpMethod.Post, $"users/{tenant.User}/app-passwords", new { name = "Work phone" }),
        },
        new("/user/forwarding?address={user}", Who.LoggedIn,
            new FormRow("save", Who.Owners, "targets=bob@{domain}&copy=on")),
        new("/user/reply?address={user}", Who.LoggedIn,
            new FormRow("save", Who.Owners, "text=Away&first=2030-01-01&last=2030-01-01"),
            new FormRow("remove", Who.Owners)),
        new("/user/removed?address={user}", Who.LoggedIn,
            new FormRow("restore", Who.Admins, "message={message}"), new FormRow("restore-all", Who.Admins, "hours=24"))
        {
            Prepare = ConsoleMail.DeliverAndDeleteAsync,
        },
        new("/user/language?address={user}", Who.LoggedIn, new FormRow("save", Who.Owners, "language=")),
        new("/tenant/language?tenant={tenant}", Who.Staff, new FormRow("save", Who.Admins, "language=en")),
        new("/user/logins?address={user}", Who.LoggedIn),
        new("/user/clients?address={user}", Who.LoggedIn),
    ];

    private static async Task RemoveUserAsync(ConsoleTenant tenant)
    {
        string address = $"gone@{tenant.Domain}";
        await tenant.Site.ApiAsync(HttpMethod.Post, "users", new { address, password = ConsoleTenant.Password });
        await tenant.Site.ApiAsync(HttpMethod.Delete, $"users/{address}");
    }

    private static async Task AddInfoAliasAsync(ConsoleTenant tenant) => await tenant.Site.ApiAsync(
        HttpMethod.Post, "aliases",
        new { address = $"info@{tenant.Domain}", targets = (string[])[tenant.User, tenant.Colleague] });
}
