namespace MailCluster.Frontend.Tests.Admin;

/// <summary>The rows of <see cref="RoleTable"/> for locks and terminations.</summary>
internal static class LifecycleRoles
{
    public const string Message = """{"message":"Please pay."}""";

    // The tokens of a locked or terminated tenant have no role to test, so another tenant is in that state.
    private const string AddOther = """POST tenants {"name":"{tenant}-2"}""";

    public static RoleRow[] Rows { get; } =
    [
        new("GET users/{address}/lock", Who.ReadTenant),
        new("PUT users/{address}/lock", Who.Host, "user.lock", Message),
        new("DELETE users/{address}/lock", Who.Host, "user.unlock") { Before = ["PUT users/{address}/lock {}"] },
        new("GET tenants/{name}/lock", Who.ReadTenant) { Path = "tenants/{tenant}/lock" },
        new("PUT tenants/{name}/lock", Who.Host, "tenant.lock", Message) { Path = "tenants/{tenant}/lock" },
        new("DELETE tenants/{name}/lock", Who.Host, "tenant.unlock")
        {
            Path = "tenants/{tenant}-2/lock", Before = [AddOther, "PUT tenants/{tenant}-2/lock {}"],
        },
        new("GET tenants/{name}/termination", Who.ReadTenant) { Path = "tenants/{tenant}/termination" },
        new("PUT tenants/{name}/termination", Who.Host, "tenant.terminate") { Path = "tenants/{tenant}/termination" },
        new("DELETE tenants/{name}/termination", Who.Host, "tenant.reinstate")
        {
            Path = "tenants/{tenant}-2/termination", Before = [AddOther, "PUT tenants/{tenant}-2/termination"],
        },
    ];
}
