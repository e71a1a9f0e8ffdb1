using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Sharing.Shares;

/// <summary>The routes of <see cref="ShareOperations"/>.</summary>
internal static class ShareEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Sharing");
        api.MapGet("/users/{address}/shares",
                (string address, [AsParameters] PageRequest page, Caller caller, ShareOperations shares,
                    CancellationToken cancel) => shares.ListAsync(caller, address, page, cancel).OkAsync())
            .Describe("listShares", "Lists who may use a user's folders, calendars and address books", 404);
        api.MapPost("/users/{address}/shares",
                (string address, NewShare wanted, Caller caller, ShareOperations shares, CancellationToken cancel) =>
                    shares.AddAsync(caller, address, wanted, cancel).NoContentAsync())
            .Describe("addShare", "Shares a folder, calendar or address book within the tenant", 404, 409)
            .WithDescription("It replaces the rights that this grantee had there, so the request can be repeated.");
        api.MapDelete("/users/{address}/shares",
                (string address, [AsParameters] ShareSelection selection, Caller caller, ShareOperations shares,
                    CancellationToken cancel) =>
                    shares.RemoveAsync(caller, address, selection, cancel).NoContentAsync())
            .Describe("removeShare", "Ends the share that kind, name and grantee select", 404, 409);
        api.MapGet("/users/{address}/received-shares",
                (string address, [AsParameters] PageRequest page, Caller caller, ShareOperations shares,
                    CancellationToken cancel) => shares.ListReceivedAsync(caller, address, page, cancel).OkAsync())
            .Describe("listReceivedShares", "Lists what others share with a user, including shared mailboxes", 404);
    }
}
