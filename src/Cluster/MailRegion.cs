using Akka.Actor;
using Akka.Cluster.Sharding;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Shards;
using MailCluster.Shared.Cluster;

namespace MailCluster.Cluster;

/// <summary>
/// The shard region. Its entities are the mailboxes (<see cref="MailboxActor"/>), the sources
/// (<see cref="SourceActor"/>) and one <see cref="ShardEntity"/> per shard. They share one region, so that one lease
/// and one epoch cover everything in a shard (decision 45). Each Akka shard is a <see cref="ShardGroup"/>.
/// </summary>
internal static class MailRegion
{
    public const string Name = "mail";

    /// <summary>The message with which an entity asks Akka's shard to passivate it.</summary>
    public static Passivate Passivate { get; } = new(ShardProtocol.Stop.Instance);

    /// <summary>Starts the region. Call it before the node joins the cluster.</summary>
    public static Task<IActorRef> StartAsync(
        ActorSystem system, ShardActors entities, ShardClaims claims, ShardPlacement placement) =>
        ClusterSharding.Get(system).StartAsync(
            Name,
            entityId => PropsOf(entityId, entities, claims),
            ClusterShardingSettings.Create(system)
                .WithSupervisorStrategy(Supervision.RestartCounted(NodeSetup.Of(system).Metrics)),
            new MailExtractor(),
            placement,
            handOffStopMessage: ShardProtocol.Stop.Instance);

    /// <summary>Returns the message that starts a shard group's own entity, and with it the shard.</summary>
    public static ShardRegion.StartEntity Start(ShardGroup group) => new(EntityAddress.Of(group.Shards[0]).Id);

    private static Props PropsOf(string entityId, ShardActors entities, ShardClaims claims)
    {
        // Akka starts entities only after the shard has its lease. Whichever is first makes the node serve the shard.
        var tenure = claims.Open(EntityAddress.GroupOf(entityId));
        return EntityAddress.KindOf(entityId) == EntityKind.Shard
            ? Props.Create(() => new ShardEntity(entities.Relay!, claims, tenure))
            : entities.PropsOf(entityId);
    }
}
