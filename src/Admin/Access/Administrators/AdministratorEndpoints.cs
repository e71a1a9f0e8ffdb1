using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Access.Administrators;

/// <summary>The routes of <see cref="AdministratorOperations"/>.</summary>
internal static class AdministratorEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Access");
        api.MapGet("/administrators",
                (string? tenant, [AsParameters] PageRequest page, Caller caller, AdministratorOperations people,
                    CancellationToken cancel) => people.ListAsync(caller, tenant, page, cancel).OkAsync())
            .Describe("listAdministrators", "Lists the administrators by name", 404);
        api.MapPost("/administrators",
                (NewAdministrator wanted, Caller caller, AdministratorOperations people, CancellationToken cancel) =>
                    people.AddAsync(caller, wanted, cancel).CreatedAsync(added => ["administrators", added.Name]))
            .Describe("addAdministrator", "Adds an administrator, who can log in to the console", 404, 409);
        api.MapGet("/administrators/{name}",
                (string name, Caller caller, AdministratorOperations people, CancellationToken cancel) =>
                    people.FindAsync(caller, name, cancel).OkAsync())
            .Describe("getAdministrator", "Shows an administrator", 404);
        api.MapPut("/administrators/{name}/password",
                (string name, AdministratorPassword given, Caller caller, AdministratorOperations people,
                    CancellationToken cancel) => people.SetPasswordAsync(caller, name, given, cancel).NoContentAsync())
            .Describe("setAdministratorPassword", "Sets an administrator's password and ends their sessions", 404);
        api.MapPut("/administrators/{name}/user",
                (string name, AdministratorUser wanted, Caller caller, AdministratorOperations people,
                    CancellationToken cancel) => people.LinkAsync(caller, name, wanted, cancel).NoContentAsync())
            .Describe("linkAdministrator", "Sets the user with whom an administrator is locked", 404, 409);
        api.MapDelete("/administrators/{name}",
                (string name, Caller caller, AdministratorOperations people, CancellationToken cancel) =>
                    people.RemoveAsync(caller, name, cancel).NoContentAsync())
            .Describe("removeAdministrator", "Removes an administrator", 404, 409)
            .WithDescription("Tokens that the administrator created keep working, unless they were stopped.");
    }
}
