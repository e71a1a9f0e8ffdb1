using System.Diagnostics.Metrics;
using MailCluster.Actors.Profiles;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Frontend.Wiring;

/// <summary>Registers the cache of settings, and connects it to the notices of the store.</summary>
internal static class ProfileServices
{
    public static void AddProfiles(this IServiceCollection services, long bytesMax) =>
        services.AddSingleton(node => CreateCache(node, bytesMax)).AddSingleton(CreateProfiles);

    private static ProfileCache CreateCache(IServiceProvider node, long bytesMax)
    {
        var cache = new ProfileCache(bytesMax, ProfileCache.DefaultLifetime, node.GetRequiredService<TimeProvider>());
        node.GetRequiredService<ISqlEngine>().Noticed += cache.Apply;
        ProfileMetrics.Observe(node.GetRequiredService<IMeterFactory>(), cache);
        return cache;
    }

    private static MailProfiles CreateProfiles(IServiceProvider node) =>
        new(node.GetRequiredService<ProfileCache>(), new ProfileStore(node.GetRequiredService<ISqlEngine>()));
}
