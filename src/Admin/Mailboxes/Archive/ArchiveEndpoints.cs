using MailCluster.Admin.Http;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Mailboxes.Archive;

/// <summary>The routes of <see cref="ArchiveOperations"/>.</summary>
internal static class ArchiveEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Tenants");
        api.MapGet("/tenants/{name}/archive",
                (string name, Caller caller, ArchiveOperations archive, CancellationToken cancel) =>
                    archive.FindAsync(caller, name, cancel).OkAsync())
            .Describe("getTenantArchive", "Shows the address that gets a copy of a tenant's mail", 404);
        api.MapPut("/tenants/{name}/archive",
                (string name, NewArchive body, Caller caller, ArchiveOperations archive, CancellationToken cancel) =>
                    archive.SetAsync(caller, name, body.Address, cancel).NoContentAsync())
            .Describe("setTenantArchive", "Copies a tenant's incoming and outgoing mail to an address", 404)
            .WritesBack(ArchiveWriteBack.Rule);
        api.MapDelete("/tenants/{name}/archive",
                (string name, Caller caller, ArchiveOperations archive, CancellationToken cancel) =>
                    archive.RemoveAsync(caller, name, cancel).NoContentAsync())
            .Describe("removeTenantArchive", "Stops the archive copies of a tenant's mail", 404);
    }
}
