using System.Collections.Concurrent;

namespace MailCluster.Admin.Http.WriteBack;

/// <summary>Finds the handlers of the admin API, so that one route can call another.</summary>
internal sealed class RouteTable
{
    private readonly ConcurrentDictionary<(string Method, string Pattern), InnerRoute> _routes = [];

    public InnerRoute this[string method, string pattern] => _routes[(method, pattern)];

    /// <summary>Records a route, and returns the handler that serves its requests.</summary>
    public RequestDelegate Add(RouteEndpointBuilder endpoint)
    {
        var pattern = endpoint.RoutePattern.RawText!;
        var route = new InnerRoute(endpoint);
        foreach (var method in endpoint.Metadata.OfType<IHttpMethodMetadata>().SelectMany(one => one.HttpMethods))
        {
            _routes[(method, pattern)] = route;
        }

        if (endpoint.Metadata.OfType<WriteBackRule>().SingleOrDefault() is not { } rule)
        {
            return route.Handler;
        }

        return new WriteBackHandler(rule, pattern, this).InvokeAsync;
    }
}
