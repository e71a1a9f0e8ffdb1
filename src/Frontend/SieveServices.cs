using MailCluster.Actors.Sieve;
using MailCluster.Frontend.Options;
using MailCluster.Messages;
using MailCluster.Storage.Stores;

namespace MailCluster.Frontend;

/// <summary>Registers the Sieve scripts and their execution at delivery.</summary>
internal static class SieveServices
{
    public static void AddSieve(this IServiceCollection services)
    {
        services.AddSingleton<SieveScriptStore>();
        services.AddSingleton<ISieveScripts>(static provider => provider.GetRequiredService<SieveScriptStore>());
        services.AddSingleton<ISieveDeliveryStore, SieveDeliveryStore>().AddSingleton<ISieveContent, SieveContent>();
        services.AddSingleton(
            static provider => new SieveHost(RemoteMail.HostNameOf(provider.GetRequiredService<MailClusterOptions>())));
        services.AddSingleton<HeavyWork>().AddSingleton<ScriptCache>().AddSingleton<ScriptRunner>();
        services.AddSingleton<FolderTargets>().AddSingleton<EditedBodies>().AddSingleton<Redirects>();
        services.AddSingleton<OutgoingActions>().AddSingleton<FilterPlanner>().AddSingleton<SieveMetrics>();
        services.AddSingleton<DeliveryFilters>().AddSingleton<SpooledFilters>().AddSingleton<RedirectLoops>();
    }
}
