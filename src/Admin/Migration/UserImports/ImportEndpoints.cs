using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using Microsoft.AspNetCore.Mvc;

namespace MailCluster.Admin.Migration.UserImports;

/// <summary>The routes of <see cref="ImportOperations"/> and <see cref="LoginOperations"/>.</summary>
internal static class ImportEndpoints
{
    private const int RequestOctetsMax = 32 * 1024 * 1024;

    public static void Map(RouteGroupBuilder admin)
    {
        admin.Tagged("Users").MapPost("/imports",
                (HttpRequest request, Caller caller, ImportOperations imports, CancellationToken cancel) =>
                    ReadAsync(request, caller, imports, cancel).OkAsync())
            .Describe("importUsers", "Adds the users and aliases of another server, all or none")
            .WithDescription(
                $"Takes at most {ImportOperations.RowsMax} rows, of which {ImportOperations.ClearMax} may have a "
                + "{PLAIN} password. Missing domains are created. If the response lists faults, nothing was written.")
            .Accepts<NewImport>("application/json")
            .WithMetadata(new RequestSizeLimitAttribute(RequestOctetsMax));
        admin.Tagged("Users").MapPost("/imports/logins",
                (LoginList list, Caller caller, LoginOperations logins, CancellationToken cancel) =>
                    logins.CompareAsync(caller, list, cancel).OkAsync())
            .Describe("importLogins", "Compares passwords and locks with another server's, or carries them", 404)
            .WithDescription("Only moving and held users are updated, and nothing that was set here is undone.")
            .WithMetadata(new RequestSizeLimitAttribute(RequestOctetsMax));
    }

    private static async Task<Outcome<ImportView>> ReadAsync(
        HttpRequest request, Caller caller, ImportOperations imports, CancellationToken cancellationToken)
    {
        try
        {
            return request.HasJsonContentType()
                && await request.ReadFromJsonAsync<NewImport>(cancellationToken) is { } import
                ? await imports.ImportAsync(caller, import, cancellationToken)
                : Refusal.Invalid("The request", "The body must be a JSON object.");
        }
        catch (System.Text.Json.JsonException fault)
        {
            return Refusal.Invalid("The request", RequestFaults.Describe(fault));
        }
    }
}
