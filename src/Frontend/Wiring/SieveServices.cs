using MailCluster.Actors.Sieve;
using MailCluster.Messages;
using MailCluster.Storage.Stores.Filters.Sieve;

namespace MailCluster.Frontend.Wiring;

/// <summary>Registers the stores of the Sieve scripts.</summary>
internal static class SieveServices
{
    public static void AddSieve(this IServiceCollection services)
    {
        services.AddSingleton<SieveScriptStore>();
        services.AddSingleton<ISieveScripts>(static provider => provider.GetRequiredService<SieveScriptStore>());
        services.AddSingleton<ISieveDeliveryStore, SieveDeliveryStore>().AddSingleton<ISieveContent, SieveContent>();
    }
}
