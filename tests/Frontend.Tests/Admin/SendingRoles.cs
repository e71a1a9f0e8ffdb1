namespace MailCluster.Frontend.Tests.Admin;

/// <summary>The rows of <see cref="RoleTable"/> for source pools, sending settings and send-as grants.</summary>
internal static class SendingRoles
{
    private const string Pool = """{"addresses":[{"address":"127.0.0.9","heloName":"out.{domain}"}]}""";
    private const string AddPool = "PUT pools/{domain} " + Pool;
    private const string Grant = "users/{address}/send-as/boss@{domain}";
    private const string Limit = """{"userRecipientsPerHour":"7"}""";

    public static RoleRow[] Rows { get; } =
    [
        new("GET pools", Who.ReadHost),
        new("GET pools/{name}", Who.ReadHost) { Path = "pools/{domain}", Before = [AddPool] },
        new("PUT pools/{name}", Who.Host, "pool.set", Pool) { Path = "pools/{domain}" },
        new("DELETE pools/{name}", Who.Host, "pool.remove") { Path = "pools/{domain}", Before = [AddPool] },
        new("GET sending", Who.ReadHost),
        new("PATCH sending", Who.Host, "sending.set", """{"arcDomain":"{domain}"}"""),
        new("GET sending/destinations", Who.ReadHost),
        new("GET sending/destinations/{name}", Who.ReadHost) { Path = "sending/destinations/far.test" },
        new("PATCH sending/destinations/{name}", Who.Host, "sending.set", """{"destinationConnections":"3"}""")
        {
            Path = "sending/destinations/far.{domain}",
        },
        new("GET sending/tenants/{name}", Who.ReadTenant) { Path = "sending/tenants/{tenant}" },
        new("PATCH sending/tenants/{name}", Who.ChangeTenant, "sending.set", Limit)
        {
            Path = "sending/tenants/{tenant}",
        },
        new("GET sending/domains/{name}", Who.ReadTenant) { Path = "sending/domains/{domain}" },
        new("PATCH sending/domains/{name}", Who.Host, "sending.set", """{"pool":"{domain}"}""")
        {
            Path = "sending/domains/{domain}", Before = [AddPool],
        },
        new("GET sending/users/{name}", Who.ReadMailbox) { Path = "sending/users/{address}" },
        new("PATCH sending/users/{name}", Who.ChangeTenant, "sending.set", Limit) { Path = "sending/users/{address}" },
        new("GET users/{address}/send-as", Who.ReadMailbox),
        new("GET users/{address}/send-as/{sender}", Who.ReadMailbox) { Path = Grant, Before = ["PUT " + Grant] },
        new("PUT users/{address}/send-as/{sender}", Who.ChangeTenant, "send-as.add") { Path = Grant },
        new("DELETE users/{address}/send-as/{sender}", Who.ChangeTenant, "send-as.remove")
        {
            Path = Grant, Before = ["PUT " + Grant],
        },
    ];
}
