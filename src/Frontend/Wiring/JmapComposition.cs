using System.Runtime.CompilerServices;
using MailCluster.Actors.Mailboxes.JmapIndex;
using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Edge.Web;
using MailCluster.Frontend.Observability;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Sasl;
using MailCluster.Intake.Http;
using MailCluster.Jmap;
using MailCluster.Jmap.Push;
using MailCluster.Jmap.Threads;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Mailboxes.Jmap;

namespace MailCluster.Frontend.Wiring;

/// <summary>Registers JMAP on the web listeners.</summary>
internal static class JmapComposition
{
    private static readonly PathString[] Roots = ["/jmap", "/.well-known/jmap"];

    public static void AddJmap(this IServiceCollection services, MailClusterOptions options)
    {
        services.AddSingleton<JmapMetrics>().AddSingleton<PushMetrics>().AddSingleton(static node =>
        {
            var streams = new HttpSessions(node.GetRequiredService<TimeProvider>());
            node.GetRequiredService<NodeStatus>().DrainStarted += streams.Drain;
            return streams;
        });
        if (options.Jmap.Enabled)
        {
            AddServer(services, options);
        }
    }

    /// <summary>The server's assembly is loaded only when this method runs.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void AddServer(IServiceCollection services, MailClusterOptions options)
    {
        var settings = new JmapSettings
        {
            AllowedOrigins = options.Jmap.AllowedOrigins,
            MaxRequestsPerUser = options.Jmap.MaxRequestsPerUser,
            MaxUploadSize = options.Jmap.MaxUploadSize,
        };
        services.AddSingleton(node => new JmapFeatures(node, settings));
        services.AddSingleton(static node => node.GetRequiredService<ImapDependencies>().Search);
        services.AddSingleton<IEmailIndexStore, EmailIndexStore>().AddSingleton<IThreadKeys, ThreadKeys>();
        services.AddSingleton<EmailIndexer>();
        services.AddSingleton(new WebArea(
            "jmap", static context => Array.Exists(Roots, context.Request.Path.StartsWithSegments), Build));
        services.AddJobs<JmapFeatures>(static features => [features.GetRequiredService<PushSender>().CreateJob()]);
    }

    private static RequestDelegate Build(IServiceProvider node)
    {
        var service = new HttpService(
            "jmap", UserSwitches.Jmap, "Mail", node.GetRequiredService<MailClusterOptions>().Jmap.AllowPlainHttp,
            HttpTickets.CreateCheck(node, "jmap"), node.GetRequiredService<JmapMetrics>().LoggedIn);
        var server = JmapServer.Create(node, ActivatorUtilities.CreateInstance<HttpLogins>(node, service));
        return node.GetRequiredService<HttpCommands>().Time(service.Protocol, server);
    }
}
