using MailCluster.Admin.Http;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Outbound.SendAs;

/// <summary>The routes of <see cref="SendAsOperations"/>.</summary>
internal static class SendAsEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Sending");
        api.MapGet("/users/{address}/send-as",
                (string address, [AsParameters] PageRequest page, Caller caller, SendAsOperations grants,
                    CancellationToken cancel) => grants.ListAsync(caller, address, page, cancel).OkAsync())
            .Describe("listSendAsGrants", "Lists the further addresses that a user may send as", 404);
        api.MapGet("/users/{address}/send-as/{sender}",
                (string address, string sender, Caller caller, SendAsOperations grants, CancellationToken cancel) =>
                    grants.FindAsync(caller, address, sender, cancel).OkAsync())
            .Describe("getSendAsGrant", "Shows a send-as grant", 404);
        api.MapPut("/users/{address}/send-as/{sender}",
                (string address, string sender, Caller caller, SendAsOperations grants, CancellationToken cancel) =>
                    grants.AddAsync(caller, address, sender, cancel).NoContentAsync())
            .Describe("addSendAsGrant", "Lets a user send as another address, or as *@domain", 404, 409)
            .WithDescription(
                "The domain must belong to the user's tenant. The host can also name a domain that is not hosted.")
            .WritesBack(SendAsWriteBack.Rule);
        api.MapDelete("/users/{address}/send-as/{sender}",
                (string address, string sender, Caller caller, SendAsOperations grants, CancellationToken cancel) =>
                    grants.RemoveAsync(caller, address, sender, cancel).NoContentAsync())
            .Describe("removeSendAsGrant", "Removes a send-as grant", 404);
    }
}
