using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Domains.DomainClaims;

/// <summary>The routes of <see cref="DomainClaimOperations"/>. A tenant's addDomain request creates a claim.</summary>
internal static class DomainClaimEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Domains");
        api.MapGet("/pending-domains",
                ([AsParameters] PageRequest page, Caller caller, DomainClaimOperations claims,
                    CancellationToken cancel) => claims.ListAsync(caller, page, cancel).OkAsync())
            .Describe("listPendingDomains", "Lists the domains that wait for proof or approval");
        api.MapGet("/pending-domains/{domain}",
                (string domain, string? tenant, Caller caller, DomainClaimOperations claims,
                    CancellationToken cancel) => claims.FindAsync(caller, domain, tenant, cancel).OkAsync())
            .Describe("getPendingDomain", "Shows a pending domain and the record that proves it", 404, 409);
        api.MapPost("/pending-domains/{domain}/verify",
                (string domain, string? tenant, Caller caller, DomainClaimOperations claims,
                    CancellationToken cancel) => claims.VerifyAsync(caller, domain, tenant, cancel).NoContentAsync())
            .Describe("verifyDomain", "Activates a pending domain if its TXT record is published", 404, 409);
        api.MapPost("/pending-domains/{domain}/approve",
                (string domain, string? tenant, Caller caller, DomainClaimOperations claims,
                    CancellationToken cancel) => claims.ApproveAsync(caller, domain, tenant, cancel).NoContentAsync())
            .Describe("approveDomain", "Activates a pending domain without proof", 404, 409)
            .WithDescription("The tenant must be named if several claim the domain.");
        api.MapDelete("/pending-domains/{domain}",
                (string domain, string? tenant, Caller caller, DomainClaimOperations claims,
                    CancellationToken cancel) => claims.RemoveAsync(caller, domain, tenant, cancel).NoContentAsync())
            .Describe("rejectDomain", "Rejects or withdraws a pending domain", 404, 409);
    }
}
