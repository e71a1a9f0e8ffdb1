using MailCluster.Admin.Http;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Accounts.Users;

/// <summary>The routes of <see cref="UserOperations"/>.</summary>
internal static class UserEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Users");
        api.MapGet("/domains/{domain}/users",
                (string domain, [AsParameters] PageRequest page, Caller caller, UserOperations users,
                    CancellationToken cancel) => users.ListAsync(caller, domain, page, cancel).OkAsync())
            .Describe("listUsers", "Lists the users of a domain by name", 404);
        api.MapPost("/users",
                (NewUser user, Caller caller, UserOperations users, CancellationToken cancel) =>
                    users.AddAsync(caller, user, cancel).CreatedAsync(added => ["users", added.Address]))
            .Describe("addUser", "Adds a user with a mailbox", 404, 409);
        api.MapGet("/users/{address}",
                (string address, Caller caller, UserOperations users, CancellationToken cancel) =>
                    users.FindAsync(caller, address, cancel).OkAsync())
            .Describe("getUser", "Shows a user", 404);
        api.MapPut("/users/{address}/password",
                (string address, NewPassword given, Caller caller, UserOperations users, CancellationToken cancel) =>
                    users.SetPasswordAsync(caller, address, given, cancel).NoContentAsync())
            .Describe("setPassword", "Sets a user's password", 404)
            .WithDescription("The old password stops working immediately. Open sessions continue.");
        api.MapPut("/users/{address}/suspension",
                (string address, Suspension wanted, Caller caller, SuspensionOperations suspensions,
                    CancellationToken cancel) =>
                    suspensions.SetAsync(caller, address, wanted, cancel).NoContentAsync())
            .Describe("suspendUser", "Suspends or resumes a user", 404, 409)
            .WithDescription("A suspended user cannot log in, receive, forward or send. The mailbox keeps its mail.")
            .WritesBack(SuspensionWriteBack.Rule);
        api.MapDelete("/users/{address}",
                (string address, bool? forGood, Caller caller, UserOperations users, CancellationToken cancel) =>
                    users.RemoveAsync(caller, address, forGood == true, cancel).NoContentAsync())
            .Describe("removeUser", "Removes a user with the mailbox and all its mail", 404, 409)
            .WithDescription(
                "The user's mail is no longer forwarded. Unless forGood is true, the user can be restored for the time "
                + "set by Quota.KeepRemovedUsers.");
    }
}
