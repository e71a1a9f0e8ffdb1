using MailCluster.Actors.Sieve;
using MailCluster.Storage.Stores;

namespace MailCluster.Frontend;

/// <summary>Registers the Sieve scripts and their execution at delivery.</summary>
internal static class SieveServices
{
    public static void AddSieve(this IServiceCollection services)
    {
        services.AddSingleton<SieveScriptStore>();
        services.AddSingleton<ISieveScripts>(static provider => provider.GetRequiredService<SieveScriptStore>());
    }
}
