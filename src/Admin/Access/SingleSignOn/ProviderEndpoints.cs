using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Access.SingleSignOn;

/// <summary>The routes of <see cref="ProviderOperations"/>.</summary>
internal static class ProviderEndpoints
{
    private const string Scope = "Without the parameter tenant, it is the provider of your tenant, or of the host.";

    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Access");
        api.MapGet("/login-provider",
                (string? tenant, Caller caller, ProviderOperations providers, CancellationToken cancel) =>
                    providers.FindAsync(caller, tenant, cancel).OkAsync())
            .Describe("getLoginProvider", "Shows the settings of single sign-on", 404).WithDescription(Scope);
        api.MapPatch("/login-provider",
                (string? tenant, ProviderRequest body, Caller caller, ProviderOperations providers,
                    CancellationToken cancel) => providers.SetAsync(caller, tenant, body, cancel).OkAsync())
            .Describe("setLoginProvider", "Sets single sign-on up, or changes the given settings", 404, 409)
            .WithDescription(Scope);
        api.MapDelete("/login-provider",
                (string? tenant, Caller caller, ProviderOperations providers, CancellationToken cancel) =>
                    providers.RemoveAsync(caller, tenant, cancel).NoContentAsync())
            .Describe("removeLoginProvider", "Ends single sign-on and its sessions", 404).WithDescription(Scope);
        api.MapPost("/login-provider/test",
                (string? tenant, Caller caller, ProviderOperations providers, CancellationToken cancel) =>
                    providers.TestAsync(caller, tenant, cancel).OkAsync())
            .Describe("testLoginProvider", "Checks the set-up of single sign-on", 404).WithDescription(Scope);
        api.MapPost("/login-provider/unlink",
                (UnlinkRequest body, Caller caller, ProviderOperations providers, CancellationToken cancel) =>
                    providers.UnlinkAsync(caller, body.Name, cancel).NoContentAsync())
            .Describe("unlinkLogin", "Lets the next login link a name to another person at the provider", 404);
    }
}
