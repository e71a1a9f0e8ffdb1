using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Migration.OldMail;

/// <summary>The routes for importing a user's mail from the old provider.</summary>
internal static class OldMailEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Users");
        api.MapPost("/users/{address}/old-mail/server",
                (string address, OldServerQuery query, Caller caller, OldServerOperations servers,
                    CancellationToken cancel) => servers.FindAsync(caller, address, query.OldAddress, cancel).OkAsync())
            .Describe("findOldServer", "Finds the IMAP server of a user's old address", 404, 409, 429);
        api.MapPost("/users/{address}/old-mail/test",
                (string address, OldMailLogin login, Caller caller, OldMailOperations imports,
                    CancellationToken cancel) => imports.TestAsync(caller, address, login, cancel).OkAsync())
            .Describe("testOldMail", "Tests a login on the old server, and lists its folders", 404, 409, 429)
            .WithDescription("A failed login is not an error of the request. The response names the problem.");
        api.MapPost("/users/{address}/old-mail",
                (string address, OldMailLogin login, Caller caller, OldMailOperations imports,
                    CancellationToken cancel) => imports.StartAsync(caller, address, login, cancel).OkAsync())
            .Describe("startOldMail", "Starts to import a user's mail from the old server", 404, 409, 429)
            .WithDescription("It does not wait for the login. The password is kept sealed until the import ends.");
        api.MapGet("/users/{address}/old-mail",
                (string address, Caller caller, OldMailOperations imports, CancellationToken cancel) =>
                    imports.ShowAsync(caller, address, cancel).OkAsync())
            .Describe("getOldMail", "Shows the progress of a user's latest import, and what it has skipped", 404);
        api.MapPost("/users/{address}/old-mail/stop",
                (string address, Caller caller, OldMailOperations imports, CancellationToken cancel) =>
                    imports.StopAsync(caller, address, cancel).OkAsync())
            .Describe("stopOldMail", "Stops a user's import and deletes its password; the copied mail stays", 404);
        api.MapPost("/old-mail",
                (OldAccountList list, Caller caller, OldAccountOperations accounts, CancellationToken cancel) =>
                    accounts.StartAsync(caller, list, cancel).OkAsync())
            .Describe("startOldMailList", "Starts the imports of up to 1,000 users", 404)
            .WithDescription("Each row has its own result. A refused row does not affect the others.");
        admin.Tagged("Tenants").MapGet("/tenants/{name}/old-mail",
                (string name, [AsParameters] PageRequest page, Caller caller, OldMailOperations imports,
                    CancellationToken cancel) => imports.ListAsync(caller, name, page, cancel).OkAsync())
            .Describe("listOldMail", "Lists the imports of a tenant's users", 404);
    }
}
