using MailCluster.Admin.Http;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Accounts.AutoReplies;

/// <summary>The routes of <see cref="ReplyOperations"/>.</summary>
internal static class ReplyEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Users");
        api.MapGet("/users/{address}/reply",
                (string address, Caller caller, ReplyOperations replies, CancellationToken cancel) =>
                    replies.FindAsync(caller, address, cancel).OkAsync())
            .Describe("getReply", "Shows a user's out-of-office reply", 404);
        api.MapPut("/users/{address}/reply",
                (string address, ReplyView reply, Caller caller, ReplyOperations replies, CancellationToken cancel) =>
                    replies.SetAsync(caller, address, reply, cancel).NoContentAsync())
            .Describe("setReply", "Sets a user's out-of-office reply", 404)
            .WithDescription(
                "Each sender gets the reply once in 7 days, and again after it changes. Mailing lists, automatic "
                + "messages and junk get no reply.")
            .WritesBack(ReplyWriteBack.Rule);
        api.MapPatch("/users/{address}/reply",
                (string address, ReplyState state, Caller caller, ReplyOperations replies, CancellationToken cancel) =>
                    replies.SwitchAsync(caller, address, state.Enabled, cancel).NoContentAsync())
            .Describe("switchReply", "Turns a user's out-of-office reply on or off, and keeps its text", 404, 409);
        api.MapDelete("/users/{address}/reply",
                (string address, Caller caller, ReplyOperations replies, CancellationToken cancel) =>
                    replies.RemoveAsync(caller, address, cancel).NoContentAsync())
            .Describe("removeReply", "Removes a user's out-of-office reply", 404);
    }
}
