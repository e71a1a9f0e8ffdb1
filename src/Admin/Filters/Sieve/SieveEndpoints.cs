using MailCluster.Admin.Http;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;
using Microsoft.AspNetCore.Mvc;
using Microsoft.OpenApi;

namespace MailCluster.Admin.Filters.Sieve;

/// <summary>The routes of <see cref="SieveOperations"/>. Users, tenants and the host have the same ones.</summary>
internal static class SieveEndpoints
{
    /// <summary>JSON may need six bytes for one byte of a script.</summary>
    private const long ScriptRequestBytesMax = 7 * 1024 * 1024;

    private const long TestRequestBytesMax = 32 * 1024 * 1024;

    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Sieve");
        Map(api, "/users/{address}/sieve", "User", "a user", Permission.ChangeMailbox);
        Map(api, "/tenants/{name}/sieve", "Tenant", "a tenant", Permission.ChangeTenant);
        Map(api, "/sieve", "Host", "the host", Permission.ChangeHost);
    }

    private static void Map(RouteGroupBuilder api, string path, string kind, string owner, Permission permission)
    {
        api.MapGet(path, (HttpRequest http, Caller caller, SieveOperations sieve, CancellationToken cancel) =>
                sieve.ListAsync(caller, ScopeOf(http), cancel).OkAsync())
            .Describe($"list{kind}Scripts", $"Lists the Sieve scripts of {owner}", 404).WithOwner(kind);
        api.MapGet(path + "/{script}",
                (string script, HttpRequest http, Caller caller, SieveOperations sieve, CancellationToken cancel) =>
                    sieve.FindAsync(caller, ScopeOf(http), script, cancel).OkAsync())
            .Describe($"get{kind}Script", $"Shows a Sieve script of {owner}", 404).WithOwner(kind);
        api.MapPut(path + "/{script}",
                (string script, NewSieveScript body, HttpRequest http, Caller caller, SieveOperations sieve,
                    CancellationToken cancel) =>
                    sieve.PutAsync(caller, ScopeOf(http), script, body, null, cancel).NoContentAsync())
            .Describe($"put{kind}Script", $"Stores a Sieve script of {owner}", 404, 409).WithOwner(kind)
            .WithDescription("A script with an error is refused, and the problem's detail names the line.")
            .WithMetadata(new RequestSizeLimitAttribute(ScriptRequestBytesMax))
            .WritesBack(SieveWriteBack.RuleFor(permission));
        api.MapDelete(path + "/{script}",
                (string script, HttpRequest http, Caller caller, SieveOperations sieve, CancellationToken cancel) =>
                    sieve.RemoveAsync(caller, ScopeOf(http), script, cancel).NoContentAsync())
            .Describe($"remove{kind}Script", $"Removes an inactive Sieve script of {owner}", 404, 409).WithOwner(kind);
        api.MapPost(path + "/{script}/activate",
                (string script, HttpRequest http, Caller caller, SieveOperations sieve, CancellationToken cancel) =>
                    sieve.ActivateAsync(caller, ScopeOf(http), script, cancel).NoContentAsync())
            .Describe($"activate{kind}Script", $"Makes a Sieve script the active one of {owner}", 404).WithOwner(kind);
        api.MapPost(path + "/deactivate",
                (HttpRequest http, Caller caller, SieveOperations sieve, CancellationToken cancel) =>
                    sieve.ActivateAsync(caller, ScopeOf(http), null, cancel).NoContentAsync())
            .Describe($"deactivate{kind}Script", $"Deactivates the active Sieve script of {owner}", 404)
            .WithOwner(kind);
        api.MapPost(path + "/test",
                (SieveTestRequest body, HttpRequest http, Caller caller, SieveTester tester,
                    CancellationToken cancel) =>
                    tester.TestAsync(caller, ScopeOf(http), body, cancel).OkAsync())
            .Describe($"test{kind}Script", $"Shows what the Sieve scripts of {owner} would do with a message", 404)
            .WithOwner(kind).WithMetadata(new RequestSizeLimitAttribute(TestRequestBytesMax));
    }

    private static SieveScope ScopeOf(HttpRequest http) =>
        new((string?)http.RouteValues["address"], (string?)http.RouteValues["name"]);

    /// <summary>Adds the owner's path parameter to the OpenAPI document, since no handler declares it.</summary>
    private static RouteHandlerBuilder WithOwner(this RouteHandlerBuilder route, string kind) => kind == "Host" ? route
        : route.AddOpenApiOperationTransformer((operation, _, _) =>
        {
            (operation.Parameters ??= []).Insert(0, new OpenApiParameter
            {
                Name = kind == "User" ? "address" : "name",
                In = ParameterLocation.Path,
                Required = true,
                Schema = new OpenApiSchema { Type = JsonSchemaType.String },
            });
            return Task.CompletedTask;
        });
}
