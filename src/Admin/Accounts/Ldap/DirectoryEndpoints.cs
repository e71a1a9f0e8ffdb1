using MailCluster.Admin.Http;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Accounts.Ldap;

/// <summary>The routes of <see cref="DirectoryOperations"/>.</summary>
internal static class DirectoryEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Directories");
        api.MapGet("/tenants/{name}/directory",
                (string name, Caller caller, DirectoryOperations directories, CancellationToken cancel) =>
                    directories.FindAsync(caller, name, cancel).OkAsync())
            .Describe("getDirectory", "Shows a tenant's LDAP directory and its last sync", 404);
        api.MapPut("/tenants/{name}/directory",
                (string name, DirectoryRequest request, Caller caller, DirectoryOperations directories,
                    CancellationToken cancel) => directories.SetAsync(caller, name, request, cancel).OkAsync())
            .Describe("setDirectory", "Connects a tenant to an LDAP directory, or changes the settings", 404, 409)
            .WithDescription(
                "A field that is missing or null keeps its value. An empty text or list restores the default. The "
                + "next sync is due after one interval.")
            .WritesBack(DirectoryWriteBack.Rule);
        api.MapDelete("/tenants/{name}/directory",
                (string name, Caller caller, DirectoryOperations directories, CancellationToken cancel) =>
                    directories.RemoveAsync(caller, name, cancel).NoContentAsync())
            .Describe("removeDirectory", "Disconnects a tenant from its directory", 404)
            .WithDescription("The users and aliases stay as local ones. The users have no password until one is set.");
        api.MapPost("/tenants/{name}/directory/test",
                (string name, DirectoryTest test, Caller caller, DirectoryOperations directories,
                    CancellationToken cancel) => directories.TestAsync(caller, name, test, cancel).OkAsync())
            .Describe("testDirectory", "Tests each server of a directory and, optionally, a user's password", 404, 429);
        api.MapPost("/tenants/{name}/directory/sync",
                (string name, SyncRequest request, Caller caller, DirectoryOperations directories,
                    CancellationToken cancel) => directories.SyncAsync(caller, name, request, cancel).OkAsync())
            .Describe("syncDirectory", "Copies users, addresses and groups from the directory now", 404, 409, 429)
            .WithDescription(
                "The response comes when the sync has ended. Its status is 200 also for a sync that failed or stopped; "
                + "see the field result. If the client disconnects, the sync continues.");
    }
}
