using Microsoft.Extensions.Primitives;

namespace MailCluster.Admin.Http;

/// <summary>
/// Maps the admin API and its OpenAPI document at the first request for either. Most nodes only get health and metrics
/// requests, and ASP.NET Core builds every mapped route at the first request.
/// </summary>
internal sealed class AdminRoutes(IEndpointRouteBuilder app) : EndpointDataSource, IEndpointRouteBuilder
{
    private ConfigurationReloadToken _changed = new();
    private volatile Endpoint[] _endpoints = [];

    public override IReadOnlyList<Endpoint> Endpoints => _endpoints;

    public IServiceProvider ServiceProvider => app.ServiceProvider;

    public ICollection<EndpointDataSource> DataSources { get; } = [];

    /// <summary>Call before UseRouting.</summary>
    public static void AddTo(WebApplication app)
    {
        var routes = new AdminRoutes(app);
        ((IEndpointRouteBuilder)app).DataSources.Add(routes);

        // Mapping is slow, and the request's thread also serves the sockets of mail clients.
        var mapped = new Lazy<Task>(() => Task.Run(routes.Map));
        app.Use(async (context, next) =>
        {
            var path = context.Request.Path;
            if (path.StartsWithSegments(AdminEndpoints.Prefix) || path.StartsWithSegments("/openapi"))
            {
                await mapped.Value;
            }

            await next(context);
        });
    }

    public override IChangeToken GetChangeToken() => Volatile.Read(ref _changed);

    public IApplicationBuilder CreateApplicationBuilder() => app.CreateApplicationBuilder();

    private void Map()
    {
        this.MapAdmin();
        this.MapAdminDocument();
        _endpoints = [.. DataSources.SelectMany(static source => source.Endpoints)];

        // The router has the new routes when this returns.
        Interlocked.Exchange(ref _changed, new()).OnReload();
    }
}
