using MailCluster.Admin.Http;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Domains.HostedRouting;

/// <summary>The routes of <see cref="RoutingOperations"/>.</summary>
internal static class RoutingEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Domains");
        api.MapGet("/domains/{domain}/routing",
                (string domain, Caller caller, RoutingOperations routing, CancellationToken cancel) =>
                    routing.FindAsync(caller, domain, cancel).OkAsync())
            .Describe("getRouting", "Shows where mail from outside a domain's tenant goes, and why", 404);
        api.MapPut("/domains/{domain}/routing",
                (string domain, RoutingRequest wanted, Caller caller, RoutingOperations routing,
                    CancellationToken cancel) =>
                    routing.SetAsync(caller, domain, wanted.Routing, cancel).NoContentAsync())
            .Describe("setRouting", "Sets where the mailboxes of a domain are", 404, 409)
            .WithDescription("Unless the host has chosen, a tenant may choose remote, or gateway with a proof.")
            .WritesBack(Permission.ChangeTenant, "delivery", "explanation", "chosenBy", "warnings");
        api.MapDelete("/domains/{domain}/routing",
                (string domain, Caller caller, RoutingOperations routing, CancellationToken cancel) =>
                    routing.ResetAsync(caller, domain, cancel).NoContentAsync())
            .Describe("resetRouting", "Ends the choices of a domain's routing, so that its tenant can choose", 404);
        api.MapPut("/domains/{domain}/gateway",
                (string domain, GatewayRequest wanted, Caller caller, RoutingOperations routing,
                    CancellationToken cancel) =>
                    routing.SetGatewayAsync(caller, domain, wanted, cancel).NoContentAsync())
            .Describe("setGateway", "Names the networks from which a domain's gateway passes mail on", 404, 409);
        api.MapGet("/default-routing",
                (Caller caller, RoutingOperations routing, CancellationToken cancel) =>
                    routing.FindDefaultAsync(caller, cancel).OkAsync())
            .Describe("getDefaultRouting", "Shows the routing that new domains get");
        api.MapPut("/default-routing",
                (RoutingRequest wanted, Caller caller, RoutingOperations routing, CancellationToken cancel) =>
                    routing.SetDefaultAsync(caller, wanted.Routing, cancel).NoContentAsync())
            .Describe("setDefaultRouting", "Sets the routing that new domains get", 409);
        api.MapGet("/misrouted-domains",
                ([AsParameters] PageRequest page, Caller caller, RoutingOperations routing, CancellationToken cancel) =>
                    routing.ListMisroutedAsync(caller, page, cancel).OkAsync())
            .Describe("listMisroutedDomains", "Lists the domains from before 0.9.0 whose MX is elsewhere")
            .WithDescription("Each page looks up at most 50 domains, so an empty page need not be the last.");
    }
}
