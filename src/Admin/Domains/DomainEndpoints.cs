using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Domains;

/// <summary>The routes of <see cref="DomainOperations"/>.</summary>
internal static class DomainEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Domains");
        api.MapGet("/domains",
                ([AsParameters] PageRequest page, Caller caller, DomainOperations domains, CancellationToken cancel) =>
                    domains.ListAsync(caller, page, cancel).OkAsync())
            .Describe("listDomains", "Lists the domains by name");
        api.MapPost("/domains",
                (NewDomain domain, Caller caller, DomainOperations domains, CancellationToken cancel) =>
                    domains.AddAsync(caller, domain, cancel).CreatedAsync(added => ["domains", added.Name]))
            .Describe("addDomain", "Adds a domain", 409)
            .WithDescription(
                "Also creates the tenant if it does not exist, and a postmaster mailbox without a password.");
        api.MapGet("/domains/{domain}",
                (string domain, Caller caller, DomainOperations domains, CancellationToken cancel) =>
                    domains.FindAsync(caller, domain, cancel).OkAsync())
            .Describe("getDomain", "Shows a domain", 404);
        api.MapDelete("/domains/{domain}",
                (string domain, Caller caller, DomainOperations domains, CancellationToken cancel,
                    bool withUsers = false) => domains.RemoveAsync(caller, domain, withUsers, cancel).NoContentAsync())
            .Describe("removeDomain", "Removes a domain", 404, 409)
            .WithDescription(
                "Refused while the domain has users, aliases, DKIM keys or mail for its postmaster. "
                + "withUsers=true removes all of these with the domain.");
    }
}
