using System.Collections.Immutable;
using MailCluster.Actors.Cluster;
using MailCluster.Shared.Cluster;
using MailCluster.Testing.Cluster;

namespace MailCluster.Simulation.Store;

/// <summary>
/// One process's client for the node and shard tables. Calls already sent continue while the process is paused or dead.
/// </summary>
internal sealed class NodeClusterStore(SimulatedClusterStore inner, SimulatedProcess process) : IClusterStore
{
    public event Action Changed
    {
        add => inner.Changed += () => process.Deliver(value);
        remove { }
    }

    public bool IsCutOff
    {
        get => inner.IsCutOff;
        set => inner.IsCutOff = value;
    }

    public Task<JoinAnswer> JoinAsync(NodeRegistration node, TimeSpan lease, CancellationToken cancellationToken) =>
        process.Outside(() => inner.JoinAsync(node, lease, cancellationToken));

    public Task<RenewAnswer> RenewAsync(NodePeer self, TimeSpan lease, CancellationToken cancellationToken) =>
        process.Outside(() => inner.RenewAsync(self, lease, cancellationToken));

    public Task<ClusterTable> ReadAsync(CancellationToken cancellationToken) =>
        process.Outside(() => inner.ReadAsync(cancellationToken));

    public Task<bool> SetStateAsync(NodePeer self, NodeState state, CancellationToken cancellationToken) =>
        process.Outside(() => inner.SetStateAsync(self, state, cancellationToken));

    public Task<bool> ClaimAsync(NodePeer self, NodePeer dead, CancellationToken cancellationToken) =>
        process.Outside(() => inner.ClaimAsync(self, dead, cancellationToken));

    public Task<ImmutableArray<ShardRow>> TakeAsync(
        NodePeer self, ImmutableArray<ShardGroup> groups, CancellationToken cancellationToken) =>
        process.Outside(() => inner.TakeAsync(self, groups, cancellationToken));

    public Task<ImmutableArray<ShardRow>> ReleaseAsync(
        NodePeer self, ImmutableArray<ShardEpoch> shards, CancellationToken cancellationToken) =>
        process.Outside(() => inner.ReleaseAsync(self, shards, cancellationToken));

    public Task<bool> FoundAsync(NodePeer self, CancellationToken cancellationToken) =>
        process.Outside(() => inner.FoundAsync(self, cancellationToken));

    public Task<bool> ReportAsync(
        NodePeer self, ImmutableArray<NodeId> unreached, CancellationToken cancellationToken) =>
        process.Outside(() => inner.ReportAsync(self, unreached, cancellationToken));

    public Task<bool> RequestDrainAsync(string name, CancellationToken cancellationToken) =>
        process.Outside(() => inner.RequestDrainAsync(name, cancellationToken));
}
