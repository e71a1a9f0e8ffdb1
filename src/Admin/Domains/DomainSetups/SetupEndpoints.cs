using System.ComponentModel;
using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Domains.DomainSetups;

/// <summary>The routes of <see cref="SetupOperations"/> and <see cref="StuckDomainOperations"/>.</summary>
internal static class SetupEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Domains");
        api.MapPost("/domains/{domain}/setup",
                (string domain, [Description("The tenant, if several claim the domain")] string? tenant, Caller caller,
                    SetupOperations setups, CancellationToken cancel) =>
                    setups.CheckAsync(caller, domain, tenant, cancel).OkAsync())
            .Describe("checkDomainSetup", "Checks each step of the setup of a pending or active domain", 404, 409)
            .WithDescription("Includes checkDomainRecords, which creates and activates DKIM keys.");
        api.MapPut("/domains/{domain}/setup/old-mail",
                (string domain, OldMailRequest wanted, Caller caller, SetupOperations setups,
                    CancellationToken cancel) =>
                    setups.SetOldMailAsync(caller, domain, wanted.State, cancel).NoContentAsync())
            .Describe("setOldMailStep", "Marks the step old-mail of a domain's setup as done, skipped or open", 404);
        api.MapGet("/stuck-domains",
                ([Description("Only the domains of this tenant")] string? tenant,
                    [Description("Only the domains at this step: " + SetupSteps.Forms)] string? step,
                    [AsParameters] PageRequest page, Caller caller, StuckDomainOperations stuck,
                    CancellationToken cancel) => stuck.ListAsync(caller, tenant, step, page, cancel).OkAsync())
            .Describe("listStuckDomains", "Lists the domains whose setup is not finished, with their next step", 404)
            .WithDescription("Each page reads a limited number of domains, so an empty page need not be the last.");
    }
}
