using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Migration.Doors;

/// <summary>The routes of <see cref="DoorOperations"/>.</summary>
internal static class DoorEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Domains");
        api.MapGet("/doors",
                (Caller caller, DoorOperations doors, CancellationToken cancel) =>
                    doors.ListAsync(caller, cancel).OkAsync())
            .Describe("listDoors", "Lists the old servers to which logins are passed on");
        api.MapPost("/doors",
                (DoorRequest request, Caller caller, DoorOperations doors, CancellationToken cancel) =>
                    doors.SetAsync(caller, request, cancel).OkAsync())
            .Describe("setDoor", "Passes the logins of some domains' moving users on to the old servers", 404, 409);
        api.MapPost("/doors/remove",
                (DoorRemovalRequest request, Caller caller, DoorOperations doors, CancellationToken cancel) =>
                    doors.RemoveAsync(caller, request, cancel).NoContentAsync())
            .Describe("removeDoors", "Stops passing on the logins of some domains", 404, 409);
        api.MapGet("/domains/{domain}/door",
                (string domain, Caller caller, DoorOperations doors, CancellationToken cancel) =>
                    doors.GetAsync(caller, domain, cancel).OkAsync())
            .Describe("getDoor", "Shows the old servers of a domain", 404);
        api.MapPost("/domains/{domain}/door/check",
                (string domain, Caller caller, DoorOperations doors, CancellationToken cancel) =>
                    doors.CheckAsync(caller, domain, cancel).OkAsync())
            .Describe("checkDoor", "Connects to the old servers of a domain, and reads their capabilities again", 404);
        admin.Tagged("Users").MapGet("/users/{address}/door",
                (string address, Caller caller, DoorOperations doors, CancellationToken cancel) =>
                    doors.GetUserAsync(caller, address, cancel).OkAsync())
            .Describe("getUserDoor", "Counts a user's sessions at the old server, and compares the passwords", 404);
    }
}
