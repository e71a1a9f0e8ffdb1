using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Accounts.Renames;

/// <summary>The routes of <see cref="RenameOperations"/>.</summary>
internal static class RenameEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        admin.Tagged("Users").MapPost("/users/{address}/rename",
                (string address, NewName wanted, Caller caller, RenameOperations renames, CancellationToken cancel) =>
                    renames.RenameUserAsync(caller, address, wanted, cancel).OkAsync())
            .Describe("renameUser", "Gives a user another address in a domain of the same tenant", 404, 409)
            .WithDescription(
                "Mail, UIDs, passwords and settings stay. The tenant's aliases follow. Open sessions end.");
        admin.Tagged("Domains").MapPost("/domains/{domain}/rename",
                (string domain, NewName wanted, Caller caller, RenameOperations renames, CancellationToken cancel) =>
                    renames.RenameDomainAsync(caller, domain, wanted, cancel).OkAsync())
            .Describe("renameDomain", "Renames a domain with all its users and aliases", 404, 409)
            .WithDescription("With keepAlias, the old name remains as a domain that passes its mail on.");
        admin.Tagged("Domains").MapPost("/domains/{domain}/move",
                (string domain, NewOwner wanted, Caller caller, RenameOperations renames, CancellationToken cancel) =>
                    renames.MoveDomainAsync(caller, domain, wanted, cancel).OkAsync())
            .Describe("moveDomain", "Moves a domain with its users and mail to another tenant", 404, 409)
            .WithDescription("Repeating the request is safe, and finishes a move that was interrupted.");
        admin.Tagged("Tenants").MapPost("/tenants/{name}/rename",
                (string name, NewTenantName wanted, Caller caller, RenameOperations renames,
                    CancellationToken cancel) =>
                    renames.RenameTenantAsync(caller, name, wanted, cancel).OkAsync())
            .Describe("renameTenant", "Renames a tenant", 404, 409);
    }
}
