using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Learning;
using MailCluster.Frontend.Edge.Inspection;
using MailCluster.Intake.JunkControl;
using MailCluster.Storage.Stores.Learning;

namespace MailCluster.Frontend;

/// <summary>Registers the lessons, the classifier and known correspondents.</summary>
internal static class LearningServices
{
    public static void AddJunkLearning(this IServiceCollection services, JunkOptions options)
    {
        services.AddSingleton(options).AddSingleton<LearningMetrics>();
        services.AddSingleton<LessonStore>().AddSingleton<JunkModelStore>().AddSingleton<CorrespondentStore>();
        services.AddSingleton(provider => new JunkClassifier(
            options, provider.GetRequiredService<JunkModelStore>(), provider.GetRequiredService<IBodyStore>(),
            provider.GetRequiredService<BindingInspectors>().ResultsName));
        services.AddSingleton<ClassifierInspector>().AddSingleton<Correspondents>().AddSingleton<LessonJobs>();
        if (options.Learns || options.TrustsCorrespondents)
        {
            services.AddJobs<JunkClassifier>(static classifier => classifier.CreateJobs());
            services.AddJobs<LessonJobs>(static lessons => lessons.CreateJobs());
            services.AddJobs<Correspondents>(static correspondents => correspondents.CreateJobs());
        }
    }
}
