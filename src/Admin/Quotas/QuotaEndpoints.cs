using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Quotas;

/// <summary>The routes of <see cref="QuotaOperations"/>.</summary>
internal static class QuotaEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Quotas");
        Map(api, "/quotas/tenants/{name}", QuotaLevel.Tenant);
        Map(api, "/quotas/domains/{name}", QuotaLevel.Domain);
        Map(api, "/quotas/mailboxes/{name}", QuotaLevel.Mailbox);
    }

    private static void Map(RouteGroupBuilder api, string path, QuotaLevel level)
    {
        var kind = QuotaOperations.NameOf(level);
        api.MapGet(path,
                (string name, Caller caller, QuotaOperations quotas, CancellationToken cancel) =>
                    quotas.FindAsync(caller, level, name, cancel).OkAsync())
            .Describe($"get{level}Quota", $"Shows the limits of a {kind} and where each is set", 404)
            .WithDescription("A limit that is not set is inherited: configuration, tenant, domain, mailbox.");
        api.MapPatch(path,
                (string name, NewLimits limits, Caller caller, QuotaOperations quotas, CancellationToken cancel) =>
                    quotas.ChangeAsync(caller, level, name, limits, cancel).NoContentAsync())
            .Describe($"set{level}Quota", $"Sets the limits of a {kind}; omitted fields are unchanged", 404);
    }
}
