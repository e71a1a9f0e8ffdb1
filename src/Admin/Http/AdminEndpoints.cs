using MailCluster.Admin.Http.WriteBack;

namespace MailCluster.Admin.Http;

/// <summary>The routes of the admin API. Every route requires a token.</summary>
internal static class AdminEndpoints
{
    public const string Prefix = "/admin/v1";

    public static void MapAdmin(this IEndpointRouteBuilder routes)
    {
        var admin = routes.MapGroup(Prefix)
            .ProducesProblem(StatusCodes.Status400BadRequest)
            .ProducesProblem(StatusCodes.Status401Unauthorized)
            .ProducesProblem(StatusCodes.Status403Forbidden)
            .ProducesProblem(StatusCodes.Status503ServiceUnavailable);
        var table = new RouteTable();
        ((IEndpointConventionBuilder)admin).Finally(endpoint =>
        {
            var route = (RouteEndpointBuilder)endpoint;
            var handler = table.Add(route);
            route.RequestDelegate = new AdminRequest(route.RoutePattern, new(route), handler).InvokeAsync;
        });
        foreach (var feature in AdminFeatures.All)
        {
            feature.MapEndpoints(admin);
        }
    }

    /// <summary>Describes a route for the OpenAPI document.</summary>
    /// <param name="problems">The error statuses of this route, besides 400, 401, 403 and 503.</param>
    public static RouteHandlerBuilder Describe(
        this RouteHandlerBuilder route, string name, string summary, params ReadOnlySpan<int> problems)
    {
        foreach (var status in problems)
        {
            route.ProducesProblem(status);
        }

        return route.WithName(name).WithSummary(summary);
    }

    /// <summary>Returns a group whose routes appear under this tag in the OpenAPI document.</summary>
    public static RouteGroupBuilder Tagged(this RouteGroupBuilder admin, string tag) =>
        admin.MapGroup("").WithTags(tag);
}
