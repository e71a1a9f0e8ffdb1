using System.Text.RegularExpressions;

namespace MailCluster.Integration.WebConsole;

/// <summary>The roles that may use a page or a form.</summary>
[Flags]
internal enum Who
{
    Host = 1,

    /// <summary>A help desk without a tenant.</summary>
    HostDesk = 2,
    Admin = 4,
    HelpDesk = 8,

    /// <summary>The mailbox user whom {user} names.</summary>
    User = 16,
    Anonymous = 32,
    HostStaff = Host | HostDesk,
    Admins = Host | Admin,
    Staff = HostStaff | Admin | HelpDesk,
    Owners = Admins | User,
    LoggedIn = Staff | User,
    Anybody = LoggedIn | Anonymous,
}

/// <summary>A tenant of a test. Its administrators are added when they are first needed.</summary>
internal sealed partial class ConsoleTenant(ConsoleSite site, string name, string domain)
{
    public const string Password = "correct horse battery";

    private readonly HashSet<Who> _administrators = [];

    public ConsoleSite Site => site;

    public string Name => name;

    public string Domain => domain;

    public string User => $"alice@{domain}";

    public string Colleague => $"bob@{domain}";

    /// <summary>The values of the placeholders in <see cref="PageTable"/>. A row's preparation can add more.</summary>
    public Dictionary<string, string> Values { get; } = new()
    {
        ["tenant"] = name, ["domain"] = domain, ["user"] = $"alice@{domain}", ["password"] = Password,
    };

    /// <summary>Replaces the placeholders of a URL or a form, such as {user}.</summary>
    public string Fill(string text) =>
        Placeholder().Replace(text, match => Uri.EscapeDataString(Values[match.Groups[1].Value]));

    /// <summary>Returns the login name of a role. All have the same <see cref="Password"/>.</summary>
    public async Task<string> LoginOfAsync(Who who)
    {
        (string login, string role, string? tenant) = who switch
        {
            Who.Host => ($"operator@{domain}", "host-admin", null),
            Who.HostDesk => ($"support@{domain}", "help-desk", null),
            Who.Admin => ($"admin@{domain}", "tenant-admin", name),
            Who.HelpDesk => ($"helpdesk@{domain}", "help-desk", name),
            _ => (User, "", null),
        };
        if (who != Who.User && _administrators.Add(who))
        {
            await site.ApiAsync(
                HttpMethod.Post, "administrators", new { name = login, password = Password, role, tenant });
        }

        return login;
    }

    [GeneratedRegex(@"\{(\w+)\}")]
    private static partial Regex Placeholder();
}
