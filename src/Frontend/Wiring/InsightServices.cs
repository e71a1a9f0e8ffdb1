using Akka.Actor;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Tracing;
using MailCluster.Admin.Nodes;
using MailCluster.Admin.Top;
using MailCluster.Admin.Transcripts;
using MailCluster.Frontend.Edge.Insight;
using MailCluster.Frontend.Edge.Web;

namespace MailCluster.Frontend;

/// <summary>Registers the timing of commands, the slow log, the counts of busy users and the protocol logs.</summary>
internal static class InsightServices
{
    public static void AddInsight(this IServiceCollection services)
    {
        services.AddSingleton(static provider => NodeSetup.Of(provider.GetRequiredService<ActorSystem>()).Pauses);
        services.AddSingleton<CommandMetrics>().AddSingleton<SlowLog>().AddSingleton<SessionIds>();
        services.AddSingleton<CommandRecorder>().AddSingleton<HttpCommands>().AddSingleton<InsightDependencies>();
        services.AddSingleton<BusyUsers>().AddKeyedSingleton<INodeAnswerer, TopAnswerer>(TopQuestion.Kind);
        services.AddSingleton<ProtocolLogs>()
            .AddKeyedSingleton<INodeAnswerer, ProtocolLogAnswerer>(ProtocolLogQuestion.Kind);
    }
}
