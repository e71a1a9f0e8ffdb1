using MailCluster.Admin.Http;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Access.SecondFactors;

/// <summary>The routes of <see cref="SecondFactorOperations"/>.</summary>
internal static class SecondFactorEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Access");
        api.MapGet("/users/{address}/second-factor",
                (string address, Caller caller, SecondFactorOperations factors, CancellationToken cancel) =>
                    factors.FindAsync(caller, address, cancel).OkAsync())
            .Describe("getSecondFactors", "Lists a user's second factors", 404);
        api.MapDelete("/users/{address}/second-factor",
                (string address, Caller caller, SecondFactorOperations factors, CancellationToken cancel) =>
                    factors.ResetUserAsync(caller, address, cancel).NoContentAsync())
            .Describe("resetSecondFactors", "Removes a user's second factors and recovery codes", 404);
        api.MapDelete("/administrators/{name}/second-factor",
                (string name, Caller caller, SecondFactorOperations factors, CancellationToken cancel) =>
                    factors.ResetAdministratorAsync(caller, name, cancel).NoContentAsync())
            .Describe("resetAdministratorSecondFactors", "Removes an administrator's second factors", 404);
        api.MapPut("/tenants/{name}/second-factor",
                (string name, SecondFactorPolicy policy, Caller caller, SecondFactorOperations factors,
                    CancellationToken cancel) =>
                    factors.RequireAsync(caller, name, policy.Required, cancel).NoContentAsync())
            .Describe("requireSecondFactor", "Sets whether a tenant's users and administrators need one", 404)
            .WithDescription("While it is required, mail and calendar clients need app passwords.")
            .WritesBack(new WriteBackRule(Permission.ChangeTenant) { Marker = "tenant" });
    }
}
