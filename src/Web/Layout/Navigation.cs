using MailCluster.Admin.Operations;
using MailCluster.Web.Hosting;

namespace MailCluster.Web.Layout;

/// <param name="IsShown">Only tidies the menu. The operations behind a page decide who may use it.</param>
/// <param name="Below">The entry is also marked on pages whose path starts with this.</param>
internal sealed record MenuEntry(
    string Section, string Title, string Icon, string Path, Func<Caller, bool> IsShown, string? Below = null);

/// <param name="Path">Appended to the path of the first tab.</param>
/// <param name="Needs">The tab is hidden from callers without this permission.</param>
internal sealed record Tab(string Title, string Path, Permission Needs);

/// <summary>The menu, and the tabs of a user, a domain and a tenant.</summary>
internal static class Navigation
{
    public static readonly MenuEntry[] Menu =
    [
        new("Service", "Overview", "home", "/overview", ReadsHost),
        new("Service", "Cluster", "server", "/cluster", ReadsHost),
        new("Service", "Queue", "queue", "/queue", ReadsHost),
        new("Service", "Junk control", "shield", "/junk-control", ReadsHost),
        new("Service", "Outgoing mail", "send", "/sending", ReadsHost),
        new("Service", "Source pools", "globe", "/pools", ReadsHost),
        new("Service", "Top sources", "pulse", "/sources", ReadsHost),
        new("Service", "Host filters", "filter", "/filters", ReadsHost),
        new("Service", "Restore", "restore", "/restores", ReadsHost),

        new("Manage", "Overview", "home", "/tenant", caller => ReadsTenant(caller) && !ReadsHost(caller)),
        new("Manage", "Tenants", "building", "/tenants", ReadsHost, "/tenant"),
        new("Manage", "Domains", "globe", "/domains", ReadsTenant, "/domain"),
        new("Manage", "Pending domains", "clock", "/pending-domains", ReadsTenant),
        new("Manage", "Users", "users", "/users", ReadsTenant, "/user"),
        new("Manage", "Aliases", "alias", "/aliases", ReadsTenant, "/alias"),
        new("Manage", "Certificates", "certificate", "/certificates", ReadsTenant, "/certificate"),
        new("Manage", "Quarantine", "warning", "/quarantine", caller => caller.May(Permission.ReadAccess)),
        new("Manage", "Message trace", "search", "/trace", ReadsTenant),
        new("Manage", "Usage", "chart", "/usage", ReadsTenant),

        new("Access", "Administrators", "user", "/administrators", caller => caller.May(Permission.ReadAccess)),
        new("Access", "API tokens", "key", "/tokens", caller => caller.May(Permission.ReadAccess)),
        new("Access", "Audit log", "list", "/audit", ReadsTenant),

        new("Mailbox", "Overview", "mail", "/user", IsUser),
        new("Mailbox", "Forwarding", "forward", "/user/forwarding", IsUser),
        new("Mailbox", "Filters", "filter", "/user/filters", IsUser),
        new("Mailbox", "Out of office", "calendar", "/user/reply", IsUser),
        new("Mailbox", "Senders", "shield", "/user/senders", IsUser),
        new("Mailbox", "Calendars", "calendar", "/user/calendars", IsUser),
        new("Mailbox", "Sending", "send", "/user/sending", IsUser),
        new("Mailbox", "Client settings", "settings", "/user/clients", IsUser),
        new("Mailbox", "Export", "download", "/user/export", IsUser),

        new("Account", "Password", "lock", "/account/password", _ => true),
        new("Account", "Second factor", "shield", "/account/second-factor", _ => true),
        new("Account", "App passwords", "device", "/user/app-passwords", IsUser),
        new("Account", "Recent logins", "clock", "/user/logins", IsUser),
        new("Account", "Open sessions", "pulse", "/user/sessions", IsUser),
        new("Account", "Account activity", "list", "/audit", IsUser),
    ];

    public static readonly Tab[] UserTabs =
    [
        new("Overview", "", Permission.ReadMailbox),
        new("Password", "/password", Permission.ResetPassword),
        new("Second factor", "/second-factor", Permission.ReadMailbox),
        new("App passwords", "/app-passwords", Permission.ReadMailbox),
        new("Forwarding", "/forwarding", Permission.ReadMailbox),
        new("Filters", "/filters", Permission.ReadMailbox),
        new("Out of office", "/reply", Permission.ReadMailbox),
        new("Senders", "/senders", Permission.ReadMailbox),
        new("Calendars", "/calendars", Permission.ReadMailbox),
        new("Sending", "/sending", Permission.ReadMailbox),
        new("Removed mail", "/removed", Permission.ReadMailbox),
        new("Logins", "/logins", Permission.ReadMailbox),
        new("Client settings", "/clients", Permission.ReadMailbox),
        new("Sessions", "/sessions", Permission.ReadMailbox),
        new("Export", "/export", Permission.ChangeMailbox),
        new("Rename", "/rename", Permission.ChangeTenant),
    ];

    public static readonly Tab[] DomainTabs =
    [
        new("DNS records", "", Permission.ReadTenant),
        new("DKIM keys", "/keys", Permission.ReadTenant),
        new("MTA-STS", "/mta-sts", Permission.ReadTenant),
        new("Relay", "/relay", Permission.ReadTenant),
        new("Sending", "/sending", Permission.ReadTenant),
        new("Settings", "/settings", Permission.ReadTenant),
        new("Removed users", "/removed", Permission.ReadTenant),
        new("Rename or move", "/rename", Permission.ChangeHost),
    ];

    public static readonly Tab[] TenantTabs =
    [
        new("Overview", "", Permission.ReadTenant),
        new("Limits", "/limits", Permission.ChangeHost),
        new("Sending", "/sending", Permission.ReadTenant),
        new("Security", "/security", Permission.ReadTenant),
        new("Senders", "/senders", Permission.ReadTenant),
        new("Quarantine", "/quarantine", Permission.ReadTenant),
        new("Filters", "/filters", Permission.ReadTenant),
        new("Directory", "/directory", Permission.ReadTenant),
        new("Export", "/export", Permission.ChangeTenant),
        new("Rename", "/rename", Permission.ChangeHost),
    ];

    public static string StartOf(Caller caller) => Urls.To(Menu.First(entry => entry.IsShown(caller)).Path);

    /// <summary>Returns the entry that is marked as the current one, or null.</summary>
    public static MenuEntry? Current(Caller caller, string path) => Menu
        .Where(entry => entry.IsShown(caller) && path.StartsWith(entry.Below ?? entry.Path, StringComparison.Ordinal))
        .MaxBy(entry => (entry.Below ?? entry.Path).Length);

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
