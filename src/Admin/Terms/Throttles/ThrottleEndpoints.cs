using System.ComponentModel;
using MailCluster.Admin.Http;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Terms.Throttles;

/// <summary>The routes of <see cref="ThrottleOperations"/>.</summary>
internal static class ThrottleEndpoints
{
    private const string Client = "The refused address. Without it, the user's slowdown is lifted";
    private const string Effect = "It applies on all nodes, also to open sessions, and replaces an earlier one.";

    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Users");
        api.MapGet("/throttles",
                (Caller caller, ThrottleOperations throttles, CancellationToken cancel) =>
                    throttles.ListAsync(caller, cancel).OkAsync())
            .Describe("listThrottles", "Lists the users and tenants that are slowed down, and the refused addresses");
        api.MapGet("/users/{address}/throttle",
                (string address, Caller caller, ThrottleOperations throttles, CancellationToken cancel) =>
                    throttles.FindUserAsync(caller, address, cancel).OkAsync())
            .Describe("getUserThrottle", "Shows a user's throttles, and the downloads of this day", 404);
        api.MapPut("/users/{address}/throttle",
                (string address, NewThrottle wanted, Caller caller, ThrottleOperations throttles,
                    CancellationToken cancel) => throttles.SetUserAsync(caller, address, wanted, cancel).OkAsync())
            .Describe("throttleUser", "Slows down a user for a while, or refuses one of its addresses", 404, 409)
            .WithDescription(Effect)
            .WritesBack(Permission.ChangeHost, "downloadedToday");
        api.MapDelete("/users/{address}/throttle",
                (string address, [Description(Client)] string? client, Caller caller, ThrottleOperations throttles,
                    CancellationToken cancel) =>
                    throttles.LiftUserAsync(caller, address, client, cancel).NoContentAsync())
            .Describe("unthrottleUser", "Lifts the slowdown of a user, or the refusal of an address", 404);

        api = admin.Tagged("Tenants");
        api.MapGet("/tenants/{name}/throttle",
                (string name, Caller caller, ThrottleOperations throttles, CancellationToken cancel) =>
                    throttles.FindTenantAsync(caller, name, cancel).OkAsync())
            .Describe("getTenantThrottle", "Shows the slowdown of a tenant, if there is one", 404);
        api.MapPut("/tenants/{name}/throttle",
                (string name, NewThrottle wanted, Caller caller, ThrottleOperations throttles,
                    CancellationToken cancel) => throttles.SetTenantAsync(caller, name, wanted, cancel).OkAsync())
            .Describe("throttleTenant", "Slows down the users of a tenant together for a while", 404, 409)
            .WithDescription(Effect)
            .WritesBack(Permission.ChangeHost);
        api.MapDelete("/tenants/{name}/throttle",
                (string name, Caller caller, ThrottleOperations throttles, CancellationToken cancel) =>
                    throttles.LiftTenantAsync(caller, name, cancel).NoContentAsync())
            .Describe("unthrottleTenant", "Lifts the slowdown of a tenant", 404);
    }
}
