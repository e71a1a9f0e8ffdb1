using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Access.WaysIn;

/// <summary>The routes of <see cref="WayInOperations"/>.</summary>
internal static class WayInEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Access");
        api.MapGet("/users/{address}/ways-in",
                (string address, Caller caller, WayInOperations ways, CancellationToken cancel) =>
                    ways.ListAsync(caller, new(address), cancel).OkAsync())
            .Describe("listUserWaysIn", "Lists the ways into a mailbox that a new password leaves open", 404);
        api.MapGet("/administrators/{name}/ways-in",
                (string name, Caller caller, WayInOperations ways, CancellationToken cancel) =>
                    ways.ListAsync(caller, new(name, IsAdministrator: true), cancel).OkAsync())
            .Describe("listAdministratorWaysIn", "Lists the ways into a login that a new password leaves open", 404);
    }
}
