using System.ComponentModel;
using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Accounts.Search;

/// <summary>The routes of <see cref="SearchOperations"/>.</summary>
internal static class SearchEndpoints
{
    private const string Tenant = "Only this tenant. Default: everything that the caller may see";

    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Search");
        api.MapGet("/search/users",
            ([AsParameters] SearchRequest request, [AsParameters] PageRequest page, Caller caller,
                [AsParameters] UserListRequest list, SearchOperations search, CancellationToken cancel) =>
                search.FindUsersAsync(caller, request, list, page, cancel).OkAsync())
            .Describe("searchUsers", "Searches users in all domains, with their storage and last login", 404, 409);

        api.MapGet("/search/aliases",
            ([AsParameters] SearchRequest request, [AsParameters] PageRequest page, Caller caller,
                SearchOperations search, CancellationToken cancel) =>
                search.FindAliasesAsync(caller, request, page, cancel).OkAsync())
            .Describe("searchAliases", "Searches aliases in all domains", 404);

        api.MapGet("/search/domains",
            ([AsParameters] SearchRequest request, [AsParameters] PageRequest page, Caller caller,
                SearchOperations search, CancellationToken cancel) =>
                search.FindDomainsAsync(caller, request, page, cancel).OkAsync())
            .Describe("searchDomains", "Searches domains, with their usage", 404);

        api.MapGet("/search/tenants",
            ([AsParameters] SearchRequest request, [AsParameters] PageRequest page, Caller caller,
                SearchOperations search, CancellationToken cancel) =>
                search.FindTenantsAsync(caller, request, page, cancel).OkAsync())
            .Describe("searchTenants", "Searches tenants, with their usage and limits", 404);

        api.MapGet("/totals",
            ([Description(Tenant)] string? tenant, Caller caller, SearchOperations search, CancellationToken cancel) =>
                search.SumAsync(caller, tenant, cancel).OkAsync())
            .Describe("getTotals", "Counts the domains, users and messages of the host or of a tenant", 404);
    }
}
