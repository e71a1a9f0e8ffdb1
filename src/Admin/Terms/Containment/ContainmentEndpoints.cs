using MailCluster.Admin.Http;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Terms.Containment;

/// <summary>The routes of <see cref="ContainmentOperations"/>.</summary>
internal static class ContainmentEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Users");
        api.MapGet("/users/{address}/containment",
                (string address, Caller caller, ContainmentOperations accounts, CancellationToken cancel) =>
                    accounts.FindAsync(caller, address, cancel).OkAsync())
            .Describe("getContainment", "Shows the forwarding, filters and queued mail of a stolen account", 404);
        api.MapPut("/users/{address}/containment",
                (string address, Caller caller, ContainmentOperations accounts, CancellationToken cancel) =>
                    accounts.ContainAsync(caller, address, cancel).NoContentAsync())
            .Describe("containUser", "Stops a stolen account's sending and sessions, and revokes its passwords", 404)
            .WritesBack(ContainmentWriteBack.Rule);
        api.MapDelete("/users/{address}/containment",
                (string address, Caller caller, ContainmentOperations accounts, CancellationToken cancel) =>
                    accounts.ReleaseAsync(caller, address, cancel).NoContentAsync())
            .Describe("releaseUser", "Lets a contained account log in and send again", 404);
        api.MapDelete("/users/{address}/queued",
                (string address, Caller caller, ContainmentOperations accounts, CancellationToken cancel) =>
                    accounts.RemoveQueuedAsync(caller, address, cancel).OkAsync())
            .Describe("removeQueuedOfUser", "Removes the outbound mail that a user has sent or forwarded", 404);
    }
}
