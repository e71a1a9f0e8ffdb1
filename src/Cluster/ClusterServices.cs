using MailCluster.Actors.Cluster;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Shards;
using ActorSystem = Akka.Actor.ActorSystem;

namespace MailCluster.Cluster;

internal static class ClusterServices
{
    /// <summary>Registers the services that only a cluster has: shard ownership and requests between nodes.</summary>
    public static void AddCluster(this IServiceCollection services, ClusterNode cluster)
    {
        services.AddSingleton(cluster).AddSingleton<IShardDrain>(cluster);
        services.AddSingleton<IShardHomes>(cluster.Member.Owners);
        services.AddSingleton<AskMetrics>().AddSingleton<MaildropMetrics>();
        services.AddSingleton(provider => new EntityRelay(
            provider.GetRequiredService<ActorSystem>(), cluster.Member.Owners, cluster.Links, new RelayOptions(),
            provider.GetRequiredService<AskMetrics>(), provider.GetRequiredService<ILoggerFactory>()));
        services.AddSingleton(provider => new ShardActors(provider.GetRequiredService<ActorSystem>())
        {
            Relay = provider.GetRequiredService<EntityRelay>(),
            Passivate = MailRegion.Passivate,
        });
        services.AddSingleton(provider => new Maildrops(
            provider.GetRequiredService<MailboxRegion>(), new MaildropLinkOptions(),
            provider.GetRequiredService<MaildropMetrics>()));
        services.AddSingleton<MailResidents>();
        services.AddSingleton<IShardResidents>(provider => new ShardResidents(
            provider.GetRequiredService<MailResidents>(),
            provider.GetRequiredService<SourceLimits>().Residents
                ?? throw new InvalidOperationException("In a cluster, SourceLimits.Residents must not be null.")));
    }
}
