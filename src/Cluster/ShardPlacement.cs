using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster.Sharding;

namespace MailCluster.Frontend.Cluster;

/// <summary>
/// Akka's own placement by number of shards, and before it: a node that drains gets none and gives its own away, a few
/// at a time. So each shard is away for its own move only, and the coordinator, which may be on that very node, lives
/// until the last one has gone.
/// </summary>
/// <param name="draining">Whether the node at that address drains, as the table was read last.</param>
internal sealed class ShardPlacement(Func<Address, bool> draining) : IActorSystemDependentAllocationStrategy
{
    /// <summary>Akka shards that leave a draining node together. They are placed in turn: the last waits.</summary>
    private const int DrainedAtOnce = 4;

    /// <summary>The same for a node that has joined, which is to take its share of the load soon.</summary>
    private const int BalancedAtOnce = 16;

    private readonly IShardAllocationStrategy _least =
        ShardAllocationStrategy.LeastShardAllocationStrategy(BalancedAtOnce, 1.0);
    private Address _self = Address.AllSystems;

    public void Start(ActorSystem system)
    {
        _self = Akka.Cluster.Cluster.Get(system).SelfAddress;
        (_least as IActorSystemDependentAllocationStrategy)?.Start(system);
    }

    /// <remarks>
    /// Ends at once: questions are answered side by side from the same count, so one that awaited something would send
    /// all shards to one region.
    /// </remarks>
    public Task<IActorRef> AllocateShard(
        IActorRef requester, string shardId,
        IImmutableDictionary<IActorRef, IImmutableList<string>> currentShardAllocations) =>
        _least.AllocateShard(requester, shardId, Staying(currentShardAllocations));

    public Task<IImmutableSet<string>> Rebalance(
        IImmutableDictionary<IActorRef, IImmutableList<string>> currentShardAllocations,
        IImmutableSet<string> rebalanceInProgress)
    {
        var staying = Staying(currentShardAllocations);
        var leaving = staying.Count == currentShardAllocations.Count
            ? ImmutableHashSet<string>.Empty
            : currentShardAllocations.Where(region => IsDraining(region.Key)).SelectMany(region => region.Value)
                .Where(shard => !rebalanceInProgress.Contains(shard))
                .Take(Math.Max(0, DrainedAtOnce - rebalanceInProgress.Count)).ToImmutableHashSet();
        return leaving.Count > 0 || rebalanceInProgress.Count > 0
            ? Task.FromResult<IImmutableSet<string>>(leaving)
            : _least.Rebalance(staying, rebalanceInProgress);
    }

    /// <summary>All of them when nobody stays: then there is nobody to give anything to.</summary>
    private IImmutableDictionary<IActorRef, IImmutableList<string>> Staying(
        IImmutableDictionary<IActorRef, IImmutableList<string>> regions)
    {
        var staying = regions.Where(region => !IsDraining(region.Key)).ToImmutableDictionary();
        return staying.IsEmpty ? regions : staying;
    }

    private bool IsDraining(IActorRef region) =>
        draining(region.Path.Address.HasLocalScope ? _self : region.Path.Address);
}
