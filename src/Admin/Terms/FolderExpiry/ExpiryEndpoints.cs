using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Terms.FolderExpiry;

/// <summary>The routes of <see cref="ExpiryOperations"/>.</summary>
internal static class ExpiryEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Tenants");
        api.MapGet("/tenants/{name}/expiry",
                (string name, Caller caller, ExpiryOperations expiry, CancellationToken cancel) =>
                    expiry.FindAsync(caller, name, cancel).OkAsync())
            .Describe("getTenantExpiry", "Shows how long a tenant's messages stay in Trash and Junk", 404);
        api.MapPatch("/tenants/{name}/expiry",
                (string name, ExpiryChange change, Caller caller, ExpiryOperations expiry, CancellationToken cancel) =>
                    expiry.SetAsync(caller, name, change, cancel).NoContentAsync())
            .Describe("setTenantExpiry", "Changes how long a tenant's messages stay in Trash and Junk", 404)
            .WithDescription("The days count from when a message entered the folder, also for mail that is there now.");
    }
}
