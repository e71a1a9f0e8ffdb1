using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Terms.Switches;

/// <summary>The routes of <see cref="SwitchOperations"/>.</summary>
internal static class SwitchEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        admin.Tagged("Users").MapGet("/users/{address}/switches",
                (string address, Caller caller, SwitchOperations switches, CancellationToken cancel) =>
                    switches.FindUserAsync(caller, address, cancel).OkAsync())
            .Describe("getUserSwitches", "Shows a user's switches for protocols, sending and sharing", 404);
        admin.Tagged("Users").MapPatch("/users/{address}/switches",
                (string address, SwitchChange change, Caller caller, SwitchOperations switches,
                    CancellationToken cancel) =>
                    switches.SetUserAsync(caller, address, change, cancel).NoContentAsync())
            .Describe("setUserSwitches", "Changes a user's switches for protocols, sending and sharing", 404);
        admin.Tagged("Tenants").MapGet("/tenants/{name}/switches",
                (string name, Caller caller, SwitchOperations switches, CancellationToken cancel) =>
                    switches.FindTenantAsync(caller, name, cancel).OkAsync())
            .Describe("getTenantSwitches", "Shows the default switches of a tenant's users", 404);
        admin.Tagged("Tenants").MapPatch("/tenants/{name}/switches",
                (string name, SwitchChange change, Caller caller, SwitchOperations switches,
                    CancellationToken cancel) =>
                    switches.SetTenantAsync(caller, name, change, cancel).NoContentAsync())
            .Describe("setTenantSwitches", "Changes the default switches of a tenant's users", 404);
    }
}
