namespace MailCluster.Frontend.Tests.Admin;

/// <summary>The rows of <see cref="RoleTable"/> for plans and the usage by day.</summary>
internal static class PlanRoles
{
    public const string Plan =
        """{"maxUsers":"5","mailboxStorage":"1G","sending":{"userRecipientsPerDay":"9"},"off":["dav"],"on":["pop3"]}""";

    private const string Path = "plans/{domain}";
    private const string Add = "PUT " + Path + " {}";

    public static RoleRow[] Rows { get; } =
    [
        new("GET plans", Who.ReadHost),
        new("GET plans/{name}", Who.ReadHost) { Path = Path, Before = [Add] },
        new("PUT plans/{name}", Who.Host, "plan.set", Plan) { Path = Path },
        new("PATCH plans/{name}", Who.Host, "plan.set", Plan) { Path = Path, Before = [Add] },
        new("DELETE plans/{name}", Who.Host, "plan.remove") { Path = Path, Before = [Add] },
        new("GET users/{address}/plan", Who.ReadMailbox),
        new("PUT users/{address}/plan", Who.Host, "user.plan", """{"plan":"{domain}"}""") { Before = [Add] },
        new("GET usage/days", Who.ReadTenant),
    ];
}
