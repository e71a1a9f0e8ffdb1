using MailCluster.Admin.Web;
using MailCluster.Dav;
using MailCluster.Frontend.Edge.Web;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Sasl;
using MailCluster.Shared.Sasl;

namespace MailCluster.Frontend;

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
        var settings = new DavSettings(
            options.Dav.AllowPlainHttp, options.Dav.MaxRequestsPerUser, TicketCheck(node, options), metrics.LoggedIn,
            metrics.Answered);
        return DavServer.Create(node, settings).InvokeAsync;
    }

    private static Func<byte[], ValueTask<SaslAnswer>>? TicketCheck(IServiceProvider node, MailClusterOptions options)
    {
        if (SystemMechanisms.FindNegotiate(options) is not { } negotiate)
        {
            return null;
        }

        var log = node.GetRequiredService<ILogger<SaslOffer>>();
        if (negotiate.IsFault)
        {
            SaslLog.CannotBeOffered(log, negotiate.Name, negotiate.Words);
            return null;
        }

        SaslLog.Offered(log, negotiate.Name, "dav", negotiate.Words);
        var contexts = node.GetRequiredService<SecurityContexts>();
        return async token =>
        {
            using var slot = new ContextSlot();
            return await contexts.AskAsync("dav", new SaslStep.AcceptToken(SaslPackage.Kerberos, token, true), slot);
        };
    }
}
