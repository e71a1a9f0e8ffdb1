using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Accounts.References;

/// <summary>
/// The routes of <see cref="ReferenceOperations"/>. A preview is not a parameter of DELETE, because a node of an
/// earlier version would ignore that parameter and remove the object.
/// </summary>
internal static class ReferenceEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        admin.Tagged("Users").MapGet("/users/{address}/references",
                (string address, Caller caller, ReferenceOperations references, CancellationToken cancel) =>
                    references.ListAsync(caller, address, cancel).OkAsync())
            .Describe("listUserReferences", "Lists the aliases, forwarding and filters that lead to a user", 404);
        admin.Tagged("Users").MapGet("/users/{address}/removal",
                (string address, Caller caller, ReferenceOperations references, CancellationToken cancel) =>
                    references.PreviewUserAsync(caller, address, cancel).OkAsync())
            .Describe("previewUserRemoval", "Lists what the removal of a user would affect", 404);
        admin.Tagged("Aliases").MapGet("/aliases/{address}/removal",
                (string address, Caller caller, ReferenceOperations references, CancellationToken cancel) =>
                    references.PreviewAliasAsync(caller, address, skipsQueue: false, cancel).OkAsync())
            .Describe("previewAliasRemoval", "Lists what the removal of an alias would affect", 404);
        admin.Tagged("Domains").MapGet("/domains/{domain}/removal",
                (string domain, Caller caller, ReferenceOperations references, CancellationToken cancel) =>
                    references.PreviewDomainAsync(caller, domain, skipsQueue: false, cancel).OkAsync())
            .Describe("previewDomainRemoval", "Lists what the removal of a domain would affect", 404);
        admin.Tagged("Tenants").MapGet("/tenants/{name}/removal",
                (string name, Caller caller, ReferenceOperations references, CancellationToken cancel) =>
                    references.PreviewTenantAsync(caller, name, cancel).OkAsync())
            .Describe("previewTenantRemoval", "Lists what the removal of a tenant would affect", 404, 409);
    }
}
