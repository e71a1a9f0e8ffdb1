using System.ComponentModel;
using MailCluster.Admin.Http;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Domains.DnsPublishing;

/// <summary>The routes of <see cref="NameServerOperations"/> and <see cref="PublishingOperations"/>.</summary>
internal static class PublishingEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Domains");
        api.MapGet("/name-server",
                (Caller caller, NameServerOperations servers, CancellationToken cancel) =>
                    servers.FindAsync(caller, cancel).OkAsync())
            .Describe("getNameServer", "Shows the name server on which DNS records are published", 404);
        api.MapPut("/name-server",
                (NewNameServer server, Caller caller, NameServerOperations servers, CancellationToken cancel) =>
                    servers.SetAsync(caller, server, cancel).OkAsync())
            .Describe("setNameServer", "Sets the name server on which DNS records are published", 409)
            .WritesBack(Permission.ChangeHost, "problems");
        api.MapDelete("/name-server",
                (Caller caller, NameServerOperations servers, CancellationToken cancel) =>
                    servers.RemoveAsync(caller, cancel).NoContentAsync())
            .Describe("removeNameServer", "Stops all publishing of DNS records, and leaves them in place", 404);
        api.MapGet("/domains/{domain}/publishing",
                (string domain, [Description("As in the PUT request, separated by commas")] string? replace,
                    Caller caller, PublishingOperations publishing, CancellationToken cancel) =>
                    publishing.PreviewAsync(caller, domain, replace?.Split(',') ?? [], cancel).OkAsync())
            .Describe("previewPublishing", "Shows what publishing would change in the domain's zone", 404, 409);
        api.MapPut("/domains/{domain}/publishing",
                (string domain, PublishingRequest request, Caller caller, PublishingOperations publishing,
                    CancellationToken cancel) => publishing.SetAsync(caller, domain, request, cancel).OkAsync())
            .Describe("setPublishing", "Publishes the domain's records on the host's name server, or stops", 404, 409)
            .WithDescription("A tenant can publish only a domain that it has proved, or that the host has turned on.")
            .WritesBack(Permission.ChangeTenant, "changes");
        api.MapPut("/domains/{domain}/key-delegation",
                (string domain, DelegationRequest request, Caller caller, DelegationOperations delegation,
                    CancellationToken cancel) => delegation.SetAsync(caller, domain, request, cancel).OkAsync())
            .Describe("setKeyDelegation", "Publishes the domain's DKIM keys in a zone of the host, or stops", 404, 409);
    }
}
