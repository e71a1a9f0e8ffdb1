using MailCluster.Admin.Operations;
using MailCluster.Web.Hosting;

namespace MailCluster.Web.Layout;

/// <param name="Path">For a user, domain or tenant, it is appended to the path of the first page.</param>
/// <param name="Needs">The link is hidden from callers without this permission.</param>
internal sealed record PageLink(string Title, string Path, Permission? Needs = null)
{
    /// <summary>The link is also marked on pages whose path starts with this.</summary>
    public string Below { get; init; } = Path;

    public bool IsShown(Caller caller) => Needs is not { } permission || caller.May(permission);
}

/// <summary>An entry of the menu. It leads to its first page, and each of its pages has tabs for the others.</summary>
/// <param name="IsShown">Only tidies the menu. The operations behind a page decide who may use it.</param>
internal sealed record MenuEntry(
    string Section, string Title, string Icon, Func<Caller, bool> IsShown, PageLink[] Pages)
{
    public MenuEntry(
        string section, string title, string icon, string path, Func<Caller, bool> isShown, string? below = null)
        : this(section, title, icon, isShown, [new(title, path) { Below = below ?? path }])
    {
    }

    public string PathFor(Caller caller) => Pages.First(page => page.IsShown(caller)).Path;
}

/// <summary>A tab of a user, domain or tenant. It leads to its first page, which links to the others.</summary>
internal sealed record Tab(string Title, PageLink[] Pages);

/// <summary>The menu, which must fit a screen of 1280 by 800 pixels, and at most five tabs for each object.</summary>
internal static class Navigation
{
    public static readonly MenuEntry[] Menu =
    [
        new("Manage", "Overview", "home", ReadsHost, [new("Mail flow", "/overview"), new("Busiest users", "/busiest")]),
        new("Manage", "Overview", "home", "/tenant", caller => ReadsTenant(caller) && !ReadsHost(caller)),
        new("Manage", "Tenants", "building", ReadsHost,
            [new("Tenants", "/tenants") { Below = "/tenant" }, new("Plans", "/plans") { Below = "/plan" }]),
        new("Manage", "Domains", "globe", ReadsTenant,
        [
            new("Domains", "/domains") { Below = "/domain" },
            new("In setup", "/domains/stuck"),
            new("Unreachable", "/domains/unreachable"),
            new("Pending domains", "/pending-domains"),
            new("Certificates", "/certificates") { Below = "/certificate" },
        ]),
        new("Manage", "Users", "users", ReadsTenant,
        [
            new("Users", "/users") { Below = "/user" },
            new("Shared mailboxes", "/shared-mailboxes"),
            new("Groups", "/groups") { Below = "/group" },
            new("Old mail", "/old-mail"),
        ]),
        new("Manage", "Aliases", "alias", "/aliases", ReadsTenant, "/alias"),
        new("Manage", "Usage", "chart", ReadsTenant, [new("By month", "/usage"), new("By day", "/usage/days")]),

        new("Mail", "Message trace", "search", ReadsTenant,
            [new("Messages", "/trace"), new("Events and logins", "/trace/events"), new("Complaints", "/complaints")]),
        new("Mail", "Queue", "queue", "/queue", ReadsHost),
        new("Mail", "Quarantine", "warning", "/quarantine", caller => caller.May(Permission.ReadAccess)),
        new("Mail", "Incoming mail", "shield", ReadsHost,
            [new("Junk control", "/junk-control"), new("Host filters", "/filters"), new("Top sources", "/sources")]),
        new("Mail", "Outgoing mail", "send", ReadsHost, [new("Settings", "/sending"), new("Source pools", "/pools")]),

        new("System", "Cluster and restore", "server", ReadsHost,
            [new("Cluster", "/cluster"), new("Restore", "/restores")]),
        new("System", "Access and audit", "key", ReadsTenant,
        [
            new("Administrators", "/administrators", Permission.ReadAccess),
            new("API tokens", "/tokens", Permission.ReadAccess),
            new("Webhooks", "/webhooks", Permission.ReadAccess) { Below = "/webhook" },
            new("Single sign-on", "/single-sign-on", Permission.ReadAccess),
            new("Password rule", "/password-rule", Permission.ChangeHost),
            new("Audit log", "/audit"),
        ]),
        new("System", "My account", "user", caller => !IsUser(caller) && !ReadsHost(caller),
        [
            new("Password", "/account/password"),
            new("Second factor", "/account/second-factor"),
            new("Recovery address", "/account/recovery"),
        ]),
        new("System", "My account", "user", ReadsHost,
            [new("Password", "/account/password"), new("Second factor", "/account/second-factor")]),

        new("Mailbox", "Overview", "mail", IsUser, [new("Summary", "/user"), new("Language", "/user/language")]),
        new("Mailbox", "Forwarding", "forward", "/user/forwarding", IsUser),
        new("Mailbox", "Filters", "filter", "/user/filters", IsUser),
        new("Mailbox", "Out of office", "calendar", "/user/reply", IsUser),
        new("Mailbox", "Junk", "shield", IsUser,
            [new("Senders", "/user/senders"), new("Quarantine", "/user/quarantine")]),
        new("Mailbox", "Calendars", "calendar", "/user/calendars", IsUser),
        new("Mailbox", "Sharing", "users", IsUser,
            [new("Shared by you", "/user/sharing"), new("Shared with you", "/user/sharing/received")]),
        new("Mailbox", "Sending", "send", "/user/sending", IsUser),
        new("Mailbox", "Client settings", "settings", "/user/clients", IsUser),
        new("Mailbox", "Import and export", "download", IsUser,
            [new("Old mail", "/user/old-mail"), new("Export", "/user/export")]),

        new("Account", "Password", "lock", IsUser,
            [new("Password", "/account/password"), new("Recovery address", "/account/recovery")]),
        new("Account", "Second factor", "shield", "/account/second-factor", IsUser),
        new("Account", "App passwords", "device", "/user/app-passwords", IsUser),
        new("Account", "Recent logins", "clock", "/user/logins", IsUser),
        new("Account", "Open sessions", "pulse", "/user/sessions", IsUser),
        new("Account", "Account activity", "list", "/audit", IsUser),
    ];

    public static readonly Tab[] UserTabs =
    [
        new("Overview",
        [
            new("Summary", ""),
            new("Client settings", "/clients"),
            new("Language", "/language"),
            new("Shares", "/sharing"),
            new("Received shares", "/sharing/received"),
            new("Shared mailbox", "/members", Permission.ReadTenant),
        ]),
        new("Mail",
        [
            new("Forwarding", "/forwarding"),
            new("Filters", "/filters"),
            new("Out of office", "/reply"),
            new("Senders", "/senders"),
            new("Quarantine", "/quarantine", Permission.ReadAccess),
            new("Sending", "/sending"),
        ]),
        new("Security",
        [
            new("Password", "/password", Permission.ResetPassword),
            new("Recovery", "/recovery", Permission.ReadTenant),
            new("Second factor", "/second-factor"),
            new("App passwords", "/app-passwords"),
            new("Logins", "/logins"),
            new("Sessions", "/sessions"),
            new("Switches", "/switches"),
            new("Stolen account", "/contain", Permission.ReadTenant),
            new("Throttle", "/throttle", Permission.ChangeHost),
            new("Lock", "/lock", Permission.ChangeHost),
        ]),
        new("Calendars", [new("Calendars", "/calendars")]),
        new("Manage",
        [
            new("Removed mail", "/removed"),
            new("Plan", "/plan", Permission.ChangeHost),
            new("Old mail", "/old-mail"),
            new("Export", "/export", Permission.ChangeMailbox),
            new("Rename", "/rename", Permission.ChangeTenant),
        ]),
    ];

    public static readonly Tab[] DomainTabs =
    [
        new("DNS", [new("DNS records", ""), new("DKIM keys", "/keys"), new("MTA-STS", "/mta-sts")]),
        new("Reports", [new("Reports", "/reports")]),
        new("Relay", [new("Relay", "/relay")]),
        new("Sending", [new("Sending", "/sending")]),
        new("Manage",
        [
            new("Settings", "/settings"),
            new("Removed users", "/removed"),
            new("Rename or move", "/rename", Permission.ChangeHost),
        ]),
    ];

    public static readonly Tab[] TenantTabs =
    [
        new("Overview",
        [
            new("Summary", ""),
            new("Limits", "/limits", Permission.ChangeHost),
            new("Throttle", "/throttle", Permission.ChangeHost),
            new("Lock or terminate", "/lock", Permission.ChangeHost),
        ]),
        new("Mail",
        [
            new("Sending", "/sending"),
            new("Senders", "/senders"),
            new("Quarantine", "/quarantine"),
            new("Junk learning", "/junk-learning"),
            new("Filters", "/filters"),
            new("Trace subjects", "/trace"),
            new("Language", "/language"),
        ]),
        new("Security",
        [
            new("Second factor", "/security"),
            new("Recovery", "/recovery"),
            new("Single sign-on", "/single-sign-on", Permission.ReadAccess),
            new("Switches", "/switches"),
            new("Master logins", "/master-logins", Permission.ReadAccess),
        ]),
        new("Directory", [new("Directory", "/directory")]),
        new("Manage",
        [
            new("Trash and Junk", "/expiry"),
            new("Archive copy", "/archive"),
            new("Export", "/export", Permission.ChangeTenant),
            new("Rename", "/rename", Permission.ChangeHost),
        ]),
    ];

    public static string StartOf(Caller caller) => Urls.To(Menu.First(entry => entry.IsShown(caller)).PathFor(caller));

    /// <summary>Returns the entry that is marked as the current one, or null.</summary>
    public static MenuEntry? Current(Caller caller, string path) => Menu
        .Where(entry => entry.IsShown(caller) && Closest(entry.Pages, path) is not null)
        .MaxBy(entry => Closest(entry.Pages, path)!.Below.Length);

    /// <summary>Returns the link to the page with this path, or else to the nearest page above it.</summary>
    public static PageLink? Closest(IEnumerable<PageLink> pages, string path) =>
        pages.Where(page => path.StartsWith(page.Below, StringComparison.Ordinal)).MaxBy(page => page.Below.Length);

    public static string TitleOf(Role role) => role switch
    {
        Role.HostAdministrator => "Host administrator",
        Role.TenantAdministrator => "Administrator",
        Role.HelpDesk => "Help desk",
        _ => "Mailbox user",
    };

    private static bool ReadsHost(Caller caller) => caller.May(Permission.ReadHost);

    private static bool ReadsTenant(Caller caller) => caller.May(Permission.ReadTenant);

    private static bool IsUser(Caller caller) => caller.Role == Role.User;
}
