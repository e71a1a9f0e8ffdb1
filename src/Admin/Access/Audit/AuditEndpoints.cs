using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Access.Audit;

/// <summary>The route of <see cref="AuditOperations"/>.</summary>
internal static class AuditEndpoints
{
    public static void Map(RouteGroupBuilder admin) => admin.Tagged("Access").MapGet("/audit",
            ([AsParameters] AuditRequest request, [AsParameters] PageRequest page, Caller caller, AuditOperations audit,
                CancellationToken cancel) => audit.ListAsync(caller, request, page, cancel).OkAsync())
        .Describe("listAudit", "Lists who changed what, newest first", 404)
        .WithDescription("A short or empty page can have a next one, if the search reached its work limit.");
}
