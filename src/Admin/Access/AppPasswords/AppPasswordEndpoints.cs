using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Access.AppPasswords;

/// <summary>The routes of <see cref="AppPasswordOperations"/>.</summary>
internal static class AppPasswordEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Users");
        api.MapGet("/users/{address}/app-passwords",
                (string address, Caller caller, AppPasswordOperations passwords, CancellationToken cancel) =>
                    passwords.ListAsync(caller, address, cancel).OkAsync())
            .Describe("listAppPasswords", "Lists the app passwords of a user", 404);
        api.MapPost("/users/{address}/app-passwords",
                (string address, NewAppPassword wanted, Caller caller, AppPasswordOperations passwords,
                    CancellationToken cancel) => passwords.AddAsync(caller, address, wanted, cancel)
                    .CreatedAsync(_ => ["users", address, "app-passwords"]))
            .Describe("addAppPassword", "Creates a password for one device", 404, 409)
            .WithDescription("An app password works wherever the user's own password does.");
        api.MapDelete("/users/{address}/app-passwords/{name}",
                (string address, string name, Caller caller, AppPasswordOperations passwords,
                    CancellationToken cancel) => passwords.RevokeAsync(caller, address, name, cancel).NoContentAsync())
            .Describe("revokeAppPassword", "Revokes the password of one device", 404)
            .WithDescription("The password stops working immediately. Open sessions continue.");
    }
}
