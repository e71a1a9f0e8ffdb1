namespace MailCluster.Frontend.Tests.Admin;

/// <summary>The rows of <see cref="RoleTable"/> for switches and stolen accounts.</summary>
internal static class SwitchRoles
{
    public const string Change = """{"on":["imap"],"off":["pop3"],"default":["dav"]}""";

    public static RoleRow[] Rows { get; } =
    [
        new("GET users/{address}/switches", Who.ReadMailbox),
        new("PATCH users/{address}/switches", Who.ChangeTenant, "user.switches", Change),
        new("GET tenants/{name}/switches", Who.ReadTenant) { Path = "tenants/{tenant}/switches" },
        new("PATCH tenants/{name}/switches", Who.ChangeTenant, "tenant.switches", Change)
        {
            Path = "tenants/{tenant}/switches",
        },
        new("GET users/{address}/containment", Who.ReadTenant),
        new("PUT users/{address}/containment", Who.ChangeTenant, "user.contain"),
        new("DELETE users/{address}/containment", Who.ChangeTenant, "user.release"),
        new("DELETE users/{address}/queued", Who.ChangeTenant, "user.remove-queued"),
    ];
}
