using System.Collections.Immutable;
using MailCluster.Actors.Cluster;
using MailCluster.Shared.Cluster;

namespace MailCluster.Testing.Cluster;

/// <summary>
/// The tables of nodes and shards for tests on real threads. It answers at once, and no lease expires.
/// </summary>
public sealed class MemoryClusterStore : IClusterStore
{
    private readonly Lock _gate = new();
    private readonly SimulatedClusterDatabase _tables = new(new SeededScheduler(1)) { NotifyDelay = null };

    public MemoryClusterStore() => _tables.Moved += () => ThreadPool.QueueUserWorkItem(_ => Changed?.Invoke());

    public event Action? Changed;

    /// <summary>While this is set, no node appears to be up, so that each founds a cluster of its own.</summary>
    public bool HidesMembers { get; set; }

    public Task<JoinAnswer> JoinAsync(NodeRegistration node, TimeSpan lease, CancellationToken cancellationToken) =>
        RunAsync(() => _tables.Join(node, lease));

    public Task<RenewAnswer> RenewAsync(NodePeer self, TimeSpan lease, CancellationToken cancellationToken) =>
        RunAsync(() => _tables.Renew(self, lease));

    public Task<ClusterTable> ReadAsync(CancellationToken cancellationToken) => RunAsync(() =>
    {
        var table = _tables.Read();
        return HidesMembers
            ? table with { Nodes = [.. table.Nodes.Select(static node => node with { State = NodeState.Joining })] }
            : table;
    });

    public Task<bool> SetStateAsync(NodePeer self, NodeState state, CancellationToken cancellationToken) =>
        RunAsync(() => _tables.SetState(self, state));

    public Task<bool> ClaimAsync(NodePeer self, NodePeer dead, CancellationToken cancellationToken) =>
        RunAsync(() => _tables.Claim(self, dead));

    public Task<ImmutableArray<ShardRow>> TakeAsync(
        NodePeer self, ImmutableArray<ShardGroup> groups, CancellationToken cancellationToken) =>
        RunAsync(() => _tables.Take(self, groups));

    public Task<ImmutableArray<ShardRow>> ReleaseAsync(
        NodePeer self, ImmutableArray<ShardEpoch> shards, CancellationToken cancellationToken) =>
        RunAsync(() => _tables.Release(self, shards));

    public Task<bool> FoundAsync(NodePeer self, CancellationToken cancellationToken) =>
        RunAsync(() => HidesMembers || _tables.Found(self));

    public Task<bool> ReportAsync(
        NodePeer self, ImmutableArray<NodeId> unreached, CancellationToken cancellationToken) =>
        RunAsync(() => _tables.Report(self, unreached));

    public Task<bool> RequestDrainAsync(string name, CancellationToken cancellationToken) =>
        RunAsync(() => _tables.RequestDrain(name));

    private Task<T> RunAsync<T>(Func<T> statement)
    {
        lock (_gate)
        {
            return Task.FromResult(statement());
        }
    }
}
