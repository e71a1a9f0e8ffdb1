using MailCluster.Admin.Http;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Accounts.Forwarding;

/// <summary>The routes of <see cref="ForwardingOperations"/>.</summary>
internal static class ForwardingEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Users");
        api.MapGet("/users/{address}/forwarding",
                (string address, Caller caller, ForwardingOperations forwarding, CancellationToken cancel) =>
                    forwarding.FindAsync(caller, address, cancel).OkAsync())
            .Describe("getForwarding", "Shows where a user's mail is forwarded", 404);
        api.MapPut("/users/{address}/forwarding",
                (string address, NewForwarding wanted, Caller caller, ForwardingOperations forwarding,
                    CancellationToken cancel) => forwarding.SetAsync(caller, address, wanted, cancel).OkAsync())
            .Describe("setForwarding", "Forwards a user's mail", 404, 409)
            .WithDescription("Forwarding is stored as an alias with the user's own address.")
            .WritesBack(ForwardingWriteBack.Rule);
        api.MapDelete("/users/{address}/forwarding",
                (string address, Caller caller, ForwardingOperations forwarding, CancellationToken cancel) =>
                    forwarding.RemoveAsync(caller, address, cancel).NoContentAsync())
            .Describe("removeForwarding", "Stops forwarding a user's mail", 404);
    }
}
