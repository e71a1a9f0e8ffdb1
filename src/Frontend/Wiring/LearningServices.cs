using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Filters.Learning;
using MailCluster.Frontend.Edge.Inspection;
using MailCluster.Intake.JunkControl;
using MailCluster.Storage.Stores.Filters.Learning;

namespace MailCluster.Frontend.Wiring;

/// <summary>Registers the lessons, the classifier and known correspondents.</summary>
internal static class LearningServices
{
    public static void AddJunkLearning(this IServiceCollection services, JunkOptions options)
    {
        services.AddSingleton(options).AddSingleton<LearningMetrics>();
        services.AddSingleton<LessonStore>().AddSingleton<JunkModelStore>().AddSingleton<CorrespondentStore>();
        services.AddSingleton<KeptMailStore>().AddSingleton<SenderVerdictStore>().AddSingleton<FilingStore>();
        services.AddSingleton<MailboxProtocolStore>().AddSingleton<MailboxProtocols>().AddSingleton<UnseenJunk>();
        services.AddSingleton(static provider => new ProfileReader(
            provider.GetRequiredService<IBodyStore>(), provider.GetRequiredService<BindingInspectors>().ResultsName));
        services.AddSingleton<JunkClassifier>().AddSingleton<SenderVerdicts>().AddSingleton<KeptMailJobs>();
        services.AddSingleton<ClassifierInspector>().AddSingleton<Correspondents>().AddSingleton<LessonJobs>();
        services.AddSingleton<SentMessageStore>().AddSingleton<SentMessages>().AddSingleton<ResponseCheck>();
        services.AddSingleton<SenderVolumeStore>();
        if (options.Learns || options.TrustsCorrespondents)
        {
            services.AddJobs<JunkClassifier>(static classifier => classifier.CreateJobs());
            services.AddJobs<LessonJobs>(static lessons => lessons.CreateJobs());
            services.AddJobs<KeptMailJobs>(static kept => kept.CreateJobs());
            services.AddJobs<MailboxProtocols>(static protocols => protocols.CreateJobs());
            services.AddJobs<SentMessages>(static sent => sent.CreateJobs());
            services.AddJobs<Correspondents>(static correspondents => correspondents.CreateJobs());
        }
    }
}
