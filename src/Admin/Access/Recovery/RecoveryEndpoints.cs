using MailCluster.Admin.Http;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Access.Recovery;

/// <summary>The routes for recovery addresses, mailed invitations and login links.</summary>
internal static class RecoveryEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Access");
        api.MapGet("/tenants/{name}/recovery",
                (string name, Caller caller, RecoveryOperations recovery, CancellationToken cancel) =>
                    recovery.FindPolicyAsync(caller, name, cancel).OkAsync())
            .Describe("getRecoveryPolicy", "Shows whether a tenant allows recovery addresses", 404);
        api.MapPut("/tenants/{name}/recovery",
                (string name, RecoveryPolicy policy, Caller caller, RecoveryOperations recovery,
                    CancellationToken cancel) =>
                    recovery.AllowAsync(caller, name, policy.Allowed, cancel).NoContentAsync())
            .Describe("setRecoveryPolicy", "Allows or forbids recovery addresses in a tenant", 404)
            .WritesBack(new WriteBackRule(Permission.ChangeTenant) { Marker = "tenant" });
        MapUsers(api);
        MapAdministrators(api);
    }

    private static void MapUsers(RouteGroupBuilder api)
    {
        api.MapGet("/users/{address}/recovery",
                (string address, Caller caller, RecoveryOperations recovery, CancellationToken cancel) =>
                    recovery.FindAsync(caller, new(address), cancel).OkAsync())
            .Describe("getUserRecovery", "Shows a user's recovery address", 404);
        api.MapPut("/users/{address}/recovery",
                (string address, RecoveryRequest request, Caller caller, RecoveryOperations recovery,
                    CancellationToken cancel) =>
                    recovery.ProposeAsync(caller, new(address), request.Address, null, cancel)
                        .NoContentAsync())
            .Describe("setUserRecovery", "Mails a link that confirms a new recovery address", 404, 409)
            .WritesBack(RecoveryWriteBack.RuleFor(Permission.ChangeMailbox));
        api.MapDelete("/users/{address}/recovery",
                (string address, Caller caller, RecoveryOperations recovery, CancellationToken cancel) =>
                    recovery.RemoveAsync(caller, new(address), cancel).NoContentAsync())
            .Describe("removeUserRecovery", "Removes a user's recovery address", 404);
        api.MapPost("/users/{address}/invitation",
                (string address, InvitationMailRequest request, Caller caller, MailedInvitations invitations,
                    CancellationToken cancel) =>
                    invitations.SendAsync(caller, new(address), request, cancel).OkAsync())
            .Describe("mailUserInvitation", "Mails an invitation, which replaces earlier ones", 404, 409);
        api.MapPost("/users/{address}/login-link",
                (string address, Caller caller, LoginLinks links, CancellationToken cancel) =>
                    links.AddAsync(caller, new(address), cancel).OkAsync())
            .Describe("addUserLoginLink", "Makes a link that logs in once, within a minute", 404, 409);
    }

    private static void MapAdministrators(RouteGroupBuilder api)
    {
        api.MapGet("/administrators/{name}/recovery",
                (string name, Caller caller, RecoveryOperations recovery, CancellationToken cancel) =>
                    recovery.FindAsync(caller, new(name, IsAdministrator: true), cancel).OkAsync())
            .Describe("getAdministratorRecovery", "Shows an administrator's recovery address", 404);
        api.MapPut("/administrators/{name}/recovery",
                (string name, RecoveryRequest request, Caller caller, RecoveryOperations recovery,
                    CancellationToken cancel) =>
                    recovery.ProposeAsync(caller, new(name, IsAdministrator: true), request.Address, null, cancel)
                        .NoContentAsync())
            .Describe("setAdministratorRecovery", "Mails a link that confirms a new recovery address", 404, 409)
            .WritesBack(RecoveryWriteBack.RuleFor(Permission.ChangeTenant));
        api.MapDelete("/administrators/{name}/recovery",
                (string name, Caller caller, RecoveryOperations recovery, CancellationToken cancel) =>
                    recovery.RemoveAsync(caller, new(name, IsAdministrator: true), cancel).NoContentAsync())
            .Describe("removeAdministratorRecovery", "Removes an administrator's recovery address", 404);
        api.MapPost("/administrators/{name}/invitation",
                (string name, InvitationMailRequest request, Caller caller, MailedInvitations invitations,
                    CancellationToken cancel) =>
                    invitations.SendAsync(caller, new(name, IsAdministrator: true), request, cancel).OkAsync())
            .Describe("mailAdministratorInvitation", "Mails an invitation, which replaces earlier ones", 404, 409);
        api.MapPost("/administrators/{name}/login-link",
                (string name, Caller caller, LoginLinks links, CancellationToken cancel) =>
                    links.AddAsync(caller, new(name, IsAdministrator: true), cancel).OkAsync())
            .Describe("addAdministratorLoginLink", "Makes a link that logs in once, within a minute", 404, 409);
    }
}
