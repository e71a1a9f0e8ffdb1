using System.ComponentModel;
using MailCluster.Admin.Http;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Domains.RelayDomains;

/// <summary>The routes of <see cref="RelayOperations"/>.</summary>
internal static class RelayEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Domains");
        api.MapGet("/domains/{domain}/relay",
                (string domain, Caller caller, RelayOperations relays, CancellationToken cancel) =>
                    relays.GetAsync(caller, domain, cancel).OkAsync())
            .Describe("getRelay", "Shows where the mail for a domain's unknown recipients goes", 404);
        api.MapPut("/domains/{domain}/relay",
                (string domain, RelayRequest request, Caller caller, RelayOperations relays,
                    CancellationToken cancel) =>
                    relays.SetAsync(caller, domain, request, cancel).OkAsync())
            .Describe("setRelay", "Passes the mail for a domain's unknown recipients on to other servers", 404)
            .WithDescription("A host that a tenant names needs a public address, or one in Outbound.AllowedNetworks.")
            .WritesBack(RelayWriteBack.Rule);
        api.MapDelete("/domains/{domain}/relay",
                (string domain, [Description("Removes the hosts even if mail is waiting for them")] bool? force,
                    Caller caller, RelayOperations relays, CancellationToken cancel) =>
                    relays.RemoveAsync(caller, domain, force == true, cancel).NoContentAsync())
            .Describe("removeRelay", "Refuses a domain's unknown recipients again", 404, 409);
        api.MapPut("/domains/{domain}/relay/trust",
                (string domain, RelayTrustRequest request, Caller caller, RelayOperations relays,
                    CancellationToken cancel) => relays.TrustAsync(caller, domain, request, cancel).OkAsync())
            .Describe("trustRelay", "Names the old servers that pass on a domain's mail", 404);
        api.MapPost("/domains/{domain}/relay/test",
                (string domain, RelayTestRequest request, Caller caller, RelayOperations relays,
                    CancellationToken cancel) => relays.TestAsync(caller, domain, request, cancel).OkAsync())
            .Describe("testRelay", "Asks a domain's relay hosts whether they accept a recipient", 404, 409);
    }
}
