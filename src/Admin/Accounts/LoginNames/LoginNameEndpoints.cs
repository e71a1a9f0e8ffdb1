using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Accounts.LoginNames;

/// <summary>The routes of <see cref="LoginNameOperations"/> and <see cref="LoginNameImports"/>.</summary>
internal static class LoginNameEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Users");
        api.MapGet("/login-names",
                ([AsParameters] PageRequest page, Caller caller, LoginNameOperations names, CancellationToken cancel) =>
                    names.ListAsync(caller, page, cancel).OkAsync())
            .Describe("listLoginNames", "Lists the login names of all users");
        api.MapPut("/login-names/{name}",
                (string name, NewLoginName wanted, Caller caller, LoginNameOperations names,
                    CancellationToken cancel) => names.AddAsync(caller, name, wanted.Address, cancel).NoContentAsync())
            .Describe("addLoginName", "Lets a user log in under a name without a domain", 404, 409);
        api.MapDelete("/login-names/{name}",
                (string name, Caller caller, LoginNameOperations names, CancellationToken cancel) =>
                    names.RemoveAsync(caller, name, cancel).NoContentAsync())
            .Describe("removeLoginName", "Removes a login name", 404);
        api.MapPost("/imports/login-names",
                (LoginNameImport import, Caller caller, LoginNameImports imports, CancellationToken cancel) =>
                    imports.ImportAsync(caller, import, cancel).OkAsync())
            .Describe("importLoginNames", "Adds many login names, or none if any is invalid or in use", 409);
        api.MapGet("/users/{address}/login-names",
                (string address, Caller caller, LoginNameOperations names, CancellationToken cancel) =>
                    names.ListOfUserAsync(caller, address, cancel).OkAsync())
            .Describe("listUserLoginNames", "Lists the login names of a user", 404);
        api.MapGet("/default-login-domain",
                (Caller caller, LoginNameOperations names, CancellationToken cancel) =>
                    names.FindDefaultAsync(caller, cancel).OkAsync())
            .Describe("getDefaultLoginDomain", "Shows the domain whose users can log in without it");
        api.MapPut("/default-login-domain",
                (DefaultLoginDomain wanted, Caller caller, LoginNameOperations names, CancellationToken cancel) =>
                    names.SetDefaultAsync(caller, wanted.Domain, cancel).NoContentAsync())
            .Describe("setDefaultLoginDomain", "Sets the domain whose users can log in without it", 404, 409);
    }
}
