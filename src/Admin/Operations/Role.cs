using MailCluster.Actors.Storage;

namespace MailCluster.Admin.Operations;

/// <summary>The roles, from the weakest to the strongest. The numbers are stored.</summary>
internal enum Role
{
    /// <summary>The owner of a mailbox.</summary>
    User = AuditActor.UserRole,

    /// <summary>Reads, and resets the credentials of mailbox users, in one tenant or in all.</summary>
    HelpDesk = 2,

    TenantAdministrator = 3,

    HostAdministrator = 4,
}

/// <summary>The names of the roles in the API and on the command line.</summary>
internal static class RoleText
{
    public const string Forms = "host-admin, tenant-admin or help-desk";

    public static string Name(this Role role) => role switch
    {
        Role.HostAdministrator => "host-admin",
        Role.TenantAdministrator => "tenant-admin",
        Role.HelpDesk => "help-desk",
        _ => "user",
    };

    /// <summary>
    /// Parses the role of an administrator or token. Accepts "Help desk", "helpdesk", "host" and so on.
    /// </summary>
    public static Role? Parse(string text) => string.Concat(text.Where(char.IsLetter)).ToUpperInvariant() switch
    {
        "HOST" or "HOSTADMIN" or "HOSTADMINISTRATOR" => Role.HostAdministrator,
        "TENANT" or "TENANTADMIN" or "TENANTADMINISTRATOR" => Role.TenantAdministrator,
        "HELPDESK" => Role.HelpDesk,
        _ => null,
    };
}
