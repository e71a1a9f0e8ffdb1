using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Accounts.Names;

/// <summary>The routes of <see cref="NameOperations"/>.</summary>
internal static class NameEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Users");
        api.MapGet("/users/{address}/name",
                (string address, Caller caller, NameOperations names, CancellationToken cancel) =>
                    names.FindAsync(caller, address, cancel).OkAsync())
            .Describe("getName", "Shows a user's full name", 404);
        api.MapPut("/users/{address}/name",
                (string address, NameView wanted, Caller caller, NameOperations names, CancellationToken cancel) =>
                    names.SetAsync(caller, address, wanted.Name, cancel).NoContentAsync())
            .Describe("setName", "Sets a user's full name", 404, 409);
    }
}
