using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;
using Microsoft.AspNetCore.Http.HttpResults;

namespace MailCluster.Admin.Access.Tokens;

/// <summary>The routes of <see cref="TokenOperations"/>.</summary>
internal static class TokenEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Access");
        api.MapGet("/tokens",
                (string? tenant, [AsParameters] PageRequest page, Caller caller, TokenOperations tokens,
                    CancellationToken cancel) => tokens.ListAsync(caller, tenant, page, cancel).OkAsync())
            .Describe("listTokens", "Lists the API tokens", 404);
        api.MapPost("/tokens", AddAsync).Describe("addToken", "Creates an API token and returns it once", 404, 409);
        api.MapGet("/tokens/{name}",
                (string name, string? tenant, Caller caller, TokenOperations tokens, CancellationToken cancel) =>
                    tokens.FindAsync(caller, name, tenant, cancel).OkAsync())
            .Describe("getToken", "Shows an API token, without its secret", 404, 409);
        api.MapDelete("/tokens/{name}",
                (string name, string? tenant, Caller caller, TokenOperations tokens, CancellationToken cancel) =>
                    tokens.RevokeAsync(caller, name, tenant, cancel).NoContentAsync())
            .Describe("revokeToken", "Revokes an API token on all nodes", 404, 409);
    }

    private static async Task<Results<Created<TokenView>, ProblemHttpResult>> AddAsync(
        NewToken wanted, Caller caller, TokenOperations tokens, CancellationToken cancel)
    {
        var added = await tokens.AddAsync(caller, wanted, cancel);
        return added.IsRefused ? added.Refusal.ToProblem() : TypedResults.Created(
            $"{AdminEndpoints.Prefix}/tokens/{Uri.EscapeDataString(added.Value.Name)}"
            + (added.Value.Tenant is { } tenant ? $"?tenant={Uri.EscapeDataString(tenant)}" : ""),
            added.Value);
    }
}
