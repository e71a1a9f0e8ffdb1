using System.Collections.Immutable;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster;

/// <summary>The details that a node registers when it joins.</summary>
public sealed record NodeRegistration(string Name, string Address, string Version, int WireVersion);

/// <summary>The result of an attempt to join the cluster.</summary>
/// <param name="Peer">The node's id and incarnation, or null if the join was refused.</param>
/// <param name="Refusal">
/// Why the join was refused, for the administrator, such as a duplicate node name. Null on success.
/// </param>
public sealed record JoinAnswer(NodePeer? Peer, string? Refusal);

public enum RenewAnswer
{
    Renewed,

    /// <summary>Another node has taken over this node's shards. This incarnation must never serve again.</summary>
    Lost,
}

/// <summary>
/// Stores membership, leases and shard ownership in the database. Every method may be slow or throw
/// <see cref="Storage.StoreUnavailableException"/>. A write that threw may still have been applied; the next read
/// shows whether it was. All times use the database's clock.
/// </summary>
public interface IClusterStore
{
    /// <summary>
    /// Raised, on any thread, when the database signals a change to the nodes or shards. The signal may be late or
    /// spurious; polling finds every change anyway.
    /// </summary>
    event Action Changed;

    /// <summary>
    /// Registers a new incarnation in the Joining state and starts its lease. Refused while an incarnation with the
    /// same name has an unexpired lease. Shards of an earlier incarnation stay with it until they are claimed.
    /// </summary>
    Task<JoinAnswer> JoinAsync(NodeRegistration node, TimeSpan lease, CancellationToken cancellationToken);

    /// <summary>
    /// Extends the lease, even an expired one if no node has claimed its shards. Uses a dedicated connection, so that
    /// it never queues behind mail writes.
    /// </summary>
    Task<RenewAnswer> RenewAsync(NodePeer self, TimeSpan lease, CancellationToken cancellationToken);

    /// <summary>Reads all nodes and shards in one snapshot.</summary>
    Task<ClusterTable> ReadAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Advances this incarnation's state: joining, up, draining, down. Returns false if its lease is lost.
    /// </summary>
    Task<bool> SetStateAsync(NodePeer self, NodeState state, CancellationToken cancellationToken);

    /// <summary>
    /// Fences a dead node in one transaction: terminates its database connections, waits for its last commit, checks
    /// again that its lease has expired, marks it as down, and frees its shards with incremented epochs. Returns false
    /// if the lease was renewed or another node did this first.
    /// </summary>
    Task<bool> ClaimAsync(NodePeer self, NodePeer dead, CancellationToken cancellationToken);

    /// <summary>
    /// Takes the groups that have no owner, all eight shards of a <see cref="ShardGroup"/> or none, and increments
    /// their epochs. Returns the shards of these groups that the node now owns, including any taken by an earlier call
    /// whose reply was lost.
    /// </summary>
    Task<ImmutableArray<ShardRow>> TakeAsync(
        NodePeer self, ImmutableArray<ShardGroup> groups, CancellationToken cancellationToken);

    /// <summary>
    /// Releases shards and increments their epochs, so that any node can take them. Skips shards that the node does not
    /// own under the given epoch. Returns the new rows of the released shards. Waits for the node's commits in
    /// progress, because the next owner must see them.
    /// </summary>
    Task<ImmutableArray<ShardRow>> ReleaseAsync(
        NodePeer self, ImmutableArray<ShardEpoch> shards, CancellationToken cancellationToken);

    /// <summary>
    /// Marks this node as up so that it can found the cluster. Returns false if another live node is already up.
    /// </summary>
    Task<bool> FoundAsync(NodePeer self, CancellationToken cancellationToken);

    /// <summary>Records which nodes this node cannot reach. Returns false if its lease is lost.</summary>
    Task<bool> ReportAsync(NodePeer self, ImmutableArray<NodeId> unreached, CancellationToken cancellationToken);

    /// <summary>
    /// Marks another node as draining; that node starts to drain when it reads the state. Returns false if no live node
    /// has this name.
    /// </summary>
    Task<bool> RequestDrainAsync(string name, CancellationToken cancellationToken);
}
