using System.Collections.Immutable;
using MailCluster.Actors.Cluster;
using MailCluster.Shared.Cluster;

namespace MailCluster.Testing.Cluster;

/// <summary>
/// A node's shard region in a <see cref="SimulatedSharding"/>, for the duration of one lease. It acquires and releases
/// the rows of the shard groups assigned to it, like the lease and the entity of an Akka shard.
/// </summary>
internal sealed class SimulatedRegion(
    SimulatedSharding sharding, MemberDependencies dependencies, NodeLease lease, ShardOwners owners) : IClusterSystem
{
    private readonly ShardClaims _claims = new(dependencies, lease, owners);
    private readonly TaskCompletionSource _ended = new();
    private readonly SortedDictionary<int, LeaseRequest> _requests = [];

    public NodePeer Self => lease.Self;

    public bool IsDraining { get; private set; }

    public ImmutableArray<NodePeer> MissingMembers => [];

    public bool IsJoinAbandoned => false;

    public bool HasRegionFailed => false;

    public async Task JoinAsync(CancellationToken cancellationToken)
    {
        while (!sharding.HasMembers && !await TryFoundAsync())
        {
            await Task.Delay(dependencies.Options.RetryAfter, dependencies.Time, cancellationToken);
        }

        if (!_ended.Task.IsCompleted)
        {
            sharding.Add(this);
        }
    }

    public void WasRead(ClusterTable table, ImmutableArray<ShardTenure> contradicted)
    {
        IsDraining = table.Nodes.Any(node => node.Peer == Self && node.State == NodeState.Draining);
        _claims.Settle(contradicted);
    }

    public Task EndedAsync() => _ended.Task;

    public async Task EndAsync(bool isPlanned)
    {
        if (isPlanned && sharding.LeaveTime > TimeSpan.Zero)
        {
            sharding.BeginLeave(this);
            await Task.Delay(sharding.LeaveTime, dependencies.Time);
        }

        sharding.Remove(this);
        End();
    }

    /// <summary>Called by the coordinator to assign a shard group to this node.</summary>
    internal void Start(ShardGroup group) => Post(() => _ = TakeAsync(group));

    /// <summary>Called by the coordinator to take a shard group away from this node.</summary>
    /// <param name="then">Called once the rows have been released.</param>
    internal void Stop(ShardGroup group, Action then, TimeSpan delay = default) =>
        Post(() => _ = GiveBackAsync(group, then), delay);

    /// <summary>Whether the node owns the group or is trying to acquire it.</summary>
    internal bool Wants(ShardGroup group) => _requests.ContainsKey(group.Number);

    /// <summary>Called when the other nodes have removed this node from the cluster.</summary>
    internal void BeEnded() => Post(End);

    private void End()
    {
        foreach (var group in _requests.Keys.ToList())
        {
            _ = GiveBackAsync(new ShardGroup(group), static () => { });
        }

        _ended.TrySetResult();
    }

    /// <summary>Runs the action in the node's process, which may be paused or dead by then.</summary>
    private void Post(Action action, TimeSpan delay = default) =>
        dependencies.Time.CreateTimer(_ => action(), null, sharding.DrawWay() + delay, Timeout.InfiniteTimeSpan);

    private async Task TakeAsync(ShardGroup group)
    {
        if (_ended.Task.IsCompleted || _requests.ContainsKey(group.Number))
        {
            return;
        }

        var request = _requests[group.Number] = new LeaseRequest();
        if (await _claims.TakeAsync(group, _ => BeginAnew(group), () => !request.IsOver)
            && _claims.Find(group) is { } tenure)
        {
            owners.Open(tenure);
        }
    }

    private async Task GiveBackAsync(ShardGroup group, Action then)
    {
        if (_requests.Remove(group.Number, out var request))
        {
            request.IsOver = true;
            if (_claims.Find(group) is { } tenure)
            {
                await _claims.EndAsync(tenure);
            }
        }

        then();
    }

    /// <summary>Restarts a group after the database reports that another node owns its rows.</summary>
    private void BeginAnew(ShardGroup group) => Stop(group, () => Start(group));

    private async Task<bool> TryFoundAsync()
    {
        try
        {
            using var timeout = dependencies.Timeout();
            return await dependencies.Store.FoundAsync(Self, timeout.Token);
        }
        catch (Exception failure)
        {
            ClusterLog.JoinFailed(dependencies.Log, failure.Message);
            return false;
        }
    }

    /// <summary>The assignment of a group to this node. It lasts until the coordinator withdraws it.</summary>
    private sealed class LeaseRequest
    {
        public bool IsOver { get; set; }
    }
}
