using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Accounts.FormerUsers;

/// <summary>The routes of <see cref="FormerUserOperations"/>.</summary>
internal static class FormerUserEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Removed");
        api.MapGet("/tenants/{tenant}/former-users",
                (string tenant, [AsParameters] PageRequest page, Caller caller, FormerUserOperations former,
                    CancellationToken cancel) => former.ListAsync(caller, tenant, page, cancel).OkAsync())
            .Describe("listFormerUsers", "Lists the removed users whom single sign-on keeps out", 404);
        api.MapDelete("/tenants/{tenant}/former-users/{address}",
                (string tenant, string address, Caller caller, FormerUserOperations former, CancellationToken cancel) =>
                    former.ForgetAsync(caller, tenant, address, cancel).NoContentAsync())
            .Describe("forgetFormerUser", "Lets a removed user be linked to another mailbox", 404);
    }
}
