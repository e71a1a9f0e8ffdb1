using MailCluster.Admin.Migration.OldMail;
using MailCluster.Import.OldMail;
using MailCluster.Storage.Stores.Migration;

namespace MailCluster.Frontend.Wiring;

/// <summary>Registers the imports that users start themselves.</summary>
internal static class OldMailServices
{
    public static void AddOldMail(this IServiceCollection services, OldMailOptions options)
    {
        services.AddSingleton(options).AddSingleton<OldMailStore>().AddSingleton<OldMailFailureStore>();
        services.AddSingleton<OldMailOperations>().AddSingleton<IOldMailProbe, OldMailProbe>();
        services.AddSingleton<OldServers>().AddSingleton<OldMailDependencies>().AddSingleton<OldMailMetrics>();

        // A node without imports does not create the resolver and the rest at its start.
        services.AddSingleton<Func<OldMailDependencies>>(
            static provider => provider.GetRequiredService<OldMailDependencies>);
        services.AddSingleton<OldMailJob>().AddJobs<OldMailJob>(static job => [job.CreateJob()]);
    }
}
