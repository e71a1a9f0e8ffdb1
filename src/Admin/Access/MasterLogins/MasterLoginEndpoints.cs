using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Access.MasterLogins;

/// <summary>The routes of <see cref="MasterLoginOperations"/>.</summary>
internal static class MasterLoginEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Users");
        api.MapGet("/tenants/{name}/master-logins",
                (string name, [AsParameters] PageRequest page, Caller caller, MasterLoginOperations masters,
                    CancellationToken cancel) => masters.ListAsync(caller, name, page, cancel).OkAsync())
            .Describe("listMasterLogins", "Lists the users who may open every mailbox of a tenant", 404);
        api.MapPut("/users/{address}/master-login",
                (string address, Caller caller, MasterLoginOperations masters, CancellationToken cancel) =>
                    masters.SetAsync(caller, address, isMaster: true, cancel).NoContentAsync())
            .Describe("grantMasterLogin", "Lets a user open every mailbox of the user's tenant", 404, 409)
            .WithDescription("The user logs in as mailbox*user by IMAP, POP3 or ManageSieve. Each login is audited.");
        api.MapDelete("/users/{address}/master-login",
                (string address, Caller caller, MasterLoginOperations masters, CancellationToken cancel) =>
                    masters.SetAsync(caller, address, isMaster: false, cancel).NoContentAsync())
            .Describe("revokeMasterLogin", "Revokes a user's master login and ends the sessions that use it", 404);
    }
}
