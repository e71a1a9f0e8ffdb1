using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Terms.Quotas;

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
        if (level == QuotaLevel.Mailbox)
        {
            return;
        }

        api.MapPost($"{path}/enforce",
                (string name, string? confirm, Caller caller, QuotaOperations quotas, CancellationToken cancel) =>
                    quotas.EnforceAsync(caller, level, name, confirm, cancel).OkAsync())
            .Describe($"enforce{level}Retention", $"Shortens the retention times in a {kind} to the host's", 404, 409)
            .WithDescription("Without \"confirm\", it changes nothing and returns a preview with the confirmation.");
    }
}
