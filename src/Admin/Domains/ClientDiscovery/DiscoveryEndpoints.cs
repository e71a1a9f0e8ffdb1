using MailCluster.Admin.Http;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Domains.ClientDiscovery;

/// <summary>The routes of <see cref="ClientSettingsOperations"/> and <see cref="MtaStsOperations"/>.</summary>
internal static class DiscoveryEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        admin.Tagged("Users").MapGet("/users/{address}/client-settings",
                (string address, Caller caller, ClientSettingsOperations settings, CancellationToken cancel) =>
                    settings.GetAsync(caller, address, cancel).OkAsync())
            .Describe("getClientSettings", "Lists the settings for a user's mail client", 404);
        var api = admin.Tagged("Domains");
        api.MapGet("/domains/{domain}/mta-sts",
                (string domain, Caller caller, MtaStsOperations policies, CancellationToken cancel) =>
                    policies.GetAsync(caller, domain, cancel).OkAsync())
            .Describe("getMtaSts", "Shows the MTA-STS policy of a domain", 404);
        api.MapPut("/domains/{domain}/mta-sts",
                (string domain, MtaStsRequest request, Caller caller, MtaStsOperations policies,
                    CancellationToken cancel) => policies.SetAsync(caller, domain, request, cancel).OkAsync())
            .Describe("setMtaSts", "Sets the mode of a domain's MTA-STS policy", 404, 409)
            .WritesBack(Permission.ChangeTenant, "isDefault", "policy", "recordText", "isServed");
    }
}
