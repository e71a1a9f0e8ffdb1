using System.Diagnostics.Metrics;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Profiles;
using MailCluster.Storage.Postgres;
using MailCluster.Storage.Stores;

namespace MailCluster.Frontend;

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

    private static MailProfiles CreateProfiles(IServiceProvider node)
    {
        var cache = node.GetRequiredService<ProfileCache>();
        var engine = node.GetRequiredService<ISqlEngine>();
        if (engine is not PostgresSqlEngine shared)
        {
            return new(cache, new ProfileStore(engine));
        }

        var gate = node.GetRequiredService<UpgradeGate>();
        shared.MayHaveOldNodes = () => !gate.IsOpen;
        return new(cache, new ProfileStore(engine)) { MayHaveOldNodes = shared.MayHaveOldNodes };
    }
}
