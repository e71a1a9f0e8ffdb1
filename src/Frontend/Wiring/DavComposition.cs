using MailCluster.Dav;
using MailCluster.Frontend.Edge.Web;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Sasl;
using MailCluster.Intake.Http;
using MailCluster.Shared.Accounts;

namespace MailCluster.Frontend.Wiring;

/// <summary>Registers CalDAV and CardDAV on the web listeners.</summary>
internal static class DavComposition
{
    private static readonly PathString[] Roots = ["/dav", "/.well-known/caldav", "/.well-known/carddav"];

    public static void AddDav(this IServiceCollection services, DavOptions options)
    {
        services.AddSingleton<DavMetrics>();
        if (options.Enabled)
        {
            services.AddSingleton(new WebArea("dav", Serves, Build));
        }
    }

    /// <summary>Clients that are given only a host name send PROPFIND to "/" (RFC 6764 §6).</summary>
    private static bool Serves(HttpContext context) =>
        Array.Exists(Roots, context.Request.Path.StartsWithSegments)
        || (context.Request.Path == "/" && context.Request.Method == "PROPFIND");

    /// <summary>The server's assembly is loaded only when this method runs, at the area's first request.</summary>
    private static RequestDelegate Build(IServiceProvider node)
    {
        var options = node.GetRequiredService<MailClusterOptions>();
        var metrics = node.GetRequiredService<DavMetrics>();
        var service = new HttpService(
            "dav", UserSwitches.Dav, "Calendars and contacts", options.Dav.AllowPlainHttp,
            HttpTickets.CreateCheck(node, "dav"), metrics.LoggedIn);
        var server = DavServer.Create(node, new(options.Dav.MaxRequestsPerUser, metrics.Answered), service);
        return node.GetRequiredService<HttpCommands>().Time(service.Protocol, server.InvokeAsync);
    }
}
