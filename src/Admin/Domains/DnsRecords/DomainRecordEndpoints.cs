using System.ComponentModel;
using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Domains.DnsRecords;

/// <summary>The routes of <see cref="DomainRecordOperations"/> and <see cref="MxOperations"/>.</summary>
internal static class DomainRecordEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Domains");
        api.MapPost("/domains/{domain}/dns",
                (string domain, Caller caller, DomainRecordOperations records, CancellationToken cancel) =>
                    records.CheckAsync(caller, domain, cancel).OkAsync())
            .Describe("checkDomainRecords", "Lists the DNS records that a domain should publish and checks them", 404)
            .WithDescription(
                "Creates the domain's first DKIM keys. A key starts signing when this check finds its record.");
        api.MapGet("/unreachable-domains",
                ([Description("Only the domains of this tenant")] string? tenant, [AsParameters] PageRequest page,
                    Caller caller, MxOperations mx, CancellationToken cancel) =>
                    mx.ListWrongAsync(caller, tenant, page, cancel).OkAsync())
            .Describe("listUnreachableDomains", "Lists the domains whose MX records do not lead to this host", 404);
        api.MapGet("/domains/{domain}/keys",
                (string domain, Caller caller, DomainRecordOperations records, CancellationToken cancel) =>
                    records.ListKeysAsync(caller, domain, cancel).OkAsync())
            .Describe("listSigningKeys", "Lists the DKIM keys of a domain", 404);
        api.MapPost("/domains/{domain}/keys",
                (string domain, Caller caller, DomainRecordOperations records, CancellationToken cancel) =>
                    records.AddKeysAsync(caller, domain, cancel).OkAsync())
            .Describe("addSigningKeys", "Creates new DKIM keys, which sign once their records are published", 404, 409);
        api.MapDelete("/domains/{domain}/keys/{selector}",
                (string domain, string selector, Caller caller, DomainRecordOperations records,
                    CancellationToken cancel) =>
                    records.RemoveKeyAsync(caller, domain, selector, cancel).NoContentAsync())
            .Describe(
                "removeSigningKey", "Removes a DKIM key; its signatures stay valid while its record is published", 404);
    }
}
