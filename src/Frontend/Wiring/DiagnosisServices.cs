using Akka.Actor;
using MailCluster.Actors.Diagnosis;
using MailCluster.Actors.Runtime;
using MailCluster.Admin.Diagnosis.ProtocolLogging;
using MailCluster.Admin.Diagnosis.Top;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Edge.Diagnosis;
using MailCluster.Frontend.Edge.Web;

namespace MailCluster.Frontend.Wiring;

/// <summary>Registers the timing of commands, the slow log, the counts of busy users and the protocol logs.</summary>
internal static class DiagnosisServices
{
    public static void AddDiagnosis(this IServiceCollection services)
    {
        services.AddSingleton(static provider => NodeSetup.Of(provider.GetRequiredService<ActorSystem>()).Pauses);
        services.AddSingleton<CommandMetrics>().AddSingleton<SlowLog>().AddSingleton<SessionIds>();
        services.AddSingleton<CommandRecorder>().AddSingleton<HttpCommands>().AddSingleton<DiagnosisDependencies>();
        services.AddSingleton<BusyUsers>().AddKeyedSingleton<INodeAnswerer, TopAnswerer>(TopQuestion.Kind);
        services.AddSingleton<ProtocolLogs>()
            .AddKeyedSingleton<INodeAnswerer, ProtocolLogAnswerer>(ProtocolLogQuestion.Kind);
    }
}
