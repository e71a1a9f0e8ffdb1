using MailCluster.Actors.Accounts;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Diagnosis;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Cluster;
using MailCluster.Frontend.Edge.Inspection;
using MailCluster.Frontend.Options;
using MailCluster.Intake;
using MailCluster.Intake.Inspection;
using MailCluster.Messages;
using MailCluster.Remote.Milter;
using MailCluster.Remote.Origin;
using MailCluster.Storage.Stores.Diagnosis;
using MailCluster.Storage.Stores.Migration;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Frontend.Wiring;

/// <summary>Registers the four steps of accepting mail, and the message trace.</summary>
internal static class IntakeServices
{
    public static void AddIntake(this IServiceCollection services, MailClusterOptions options, ClusterNode? cluster)
    {
        services.AddSingleton<MailIntake>().AddSingleton<RecipientResolver>().AddSingleton<InspectorChain>();
        services.AddSingleton<LockedQueueStore>().AddSingleton<LockedBacklog>();
        services.AddSingleton(new OriginOptions
        {
            TrustedSealers = options.Smtp.SenderChecks.TrustedSealers,
            ChecksSenderId = options.Smtp.SenderChecks.ChecksSenderId,
        });
        services.AddSingleton<OriginMetrics>().AddSingleton<OriginCheck>().AddSingleton<DmarcActions>();
        services.AddSingleton<MilterMetrics>().AddSingleton<BindingInspectors>();
        services.AddDelivery(RemoteMail.HostNameOf(options));
        services.AddSingleton(new DeliveryOptions()).AddSingleton(new SpoolOptions());
        services.AddSingleton<MoveStore>();
        services.AddSingleton<SubjectSettingStore>().AddSingleton(CreateRecorder);
        AddTrace(services, options.Trace);
    }

    /// <summary>Returns the function that delivery calls for each committed message.</summary>
    private static Func<AcceptedMessage, ValueTask> CreateRecorder(IServiceProvider node)
    {
        var arrivals = node.GetRequiredService<ArrivalRecorder>();
        var subjects = new SubjectRecorder(
            node.GetRequiredService<MailProfiles>(), node.GetRequiredService<AccountDirectory>(),
            node.GetRequiredService<MailTrace>());
        return message =>
        {
            arrivals.Note(message);
            return subjects.RecordAsync(message);
        };
    }

    private static void AddTrace(IServiceCollection services, TraceOptions options) =>
        services.AddSingleton(new MailTraceOptions { KeepFor = options.KeepFor, EventsMax = options.MaxEvents })
            .AddSingleton<TraceMetrics>().AddSingleton<TraceSearch>().AddSingleton<FailedLogins>()
            .AddSingleton(provider => new MailTrace(
                provider.GetRequiredService<ITraceStore>(), provider.GetRequiredService<MailTraceOptions>(),
                provider.GetRequiredService<TimeProvider>(), provider.GetRequiredService<TraceMetrics>(),
                provider.GetRequiredService<ILoggerFactory>())
            {
                Activity = provider.GetRequiredService<ActivityRecorder>(),
                Sent = provider.GetRequiredService<SentRecorder>(),
                LogsMessages = provider.GetRequiredService<Reloadable<LogOptions>>().Value.LogsMessages,
            });
}
