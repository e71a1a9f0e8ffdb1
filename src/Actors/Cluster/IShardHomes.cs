using System.Collections.Immutable;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster;

/// <summary>Where a shard is, according to this node's current knowledge.</summary>
public enum HomeKind
{
    /// <summary>This node owns the shard and has a valid lease.</summary>
    Here,

    /// <summary>Another node owns the shard.</summary>
    There,

    /// <summary>The shard is moving or its owner has died. Requests wait a limited time for the new owner.</summary>
    Moving,

    /// <summary>
    /// This node has no lease (the database is unavailable) or has left the cluster. Requests fail temporarily.
    /// </summary>
    Unknown,
}

/// <param name="Epoch">
/// For a local shard, the epoch that this node writes under. For a remote one, the owner's last known epoch.
/// </param>
/// <param name="Peer">The owning node, when the kind is <see cref="HomeKind.There"/>.</param>
public readonly record struct ShardHome(HomeKind Kind, long Epoch, NodePeer Peer);

/// <summary>
/// Maps each shard to its owning node (its "home"). The map is immutable and replaced on every change.
/// </summary>
public interface IShardHomes
{
    /// <summary>
    /// Raised when shard ownership changes, so that waiting requests can retry. It is raised on any thread, after
    /// <see cref="Find"/> reflects the change.
    /// </summary>
    event Action Changed;

    NodePeer Self { get; }

    /// <summary>The table of nodes as it was last read. It is empty on a single node.</summary>
    internal ImmutableArray<NodeRow> Nodes => [];

    /// <summary>True while this node has a lease in a cluster. See <see cref="NodeLease.IsKept"/>.</summary>
    internal bool IsLeased => false;

    /// <summary>
    /// True if this node's lease has only just expired. A busy node usually renews it a moment later, so requests wait.
    /// </summary>
    internal bool IsRenewalLate => false;

    /// <summary>
    /// Returns the shard's owner, without locks or I/O. Checks the clock to see if the lease is valid.
    /// </summary>
    ShardHome Find(ShardId shard);
}

/// <summary>Shard ownership on a single node: it always owns every shard, under epoch 0.</summary>
public sealed class LoneHomes : IShardHomes
{
    public static readonly LoneHomes Instance = new();

    private LoneHomes()
    {
    }

    public event Action Changed
    {
        add { }
        remove { }
    }

    public NodePeer Self { get; } = new(new NodeId(1), new Incarnation(1));

    public ShardHome Find(ShardId shard) => new(HomeKind.Here, 0, Self);
}

/// <summary>
/// A component with per-shard state (mailboxes, limits, spool delivery) that is notified when this node gains or loses
/// shards. Calls come one at a time, but other shards may arrive or leave while a <see cref="LeaveAsync"/> task is
/// pending.
/// </summary>
public interface IShardResidents
{
    /// <summary>
    /// Passes all nodes, including this one and those that are down. Called after every read of the cluster table,
    /// before the resulting shard moves. Usually nothing has changed.
    /// </summary>
    void NodesChanged(ImmutableArray<NodeRow> nodes);

    /// <summary>
    /// Called when this node has become the shards' owner. <see cref="IShardHomes.Find"/> already reflects that.
    /// </summary>
    void Arrived(ImmutableArray<ShardEpoch> shards);

    /// <summary>
    /// Prepares a planned move. <see cref="IShardHomes.Find"/> already returns <see cref="HomeKind.Moving"/>, so no
    /// new work starts. Completes when the shards have no queued commits and no deliveries in progress. On cancellation
    /// the move goes ahead, and the store rejects the unfinished writes.
    /// </summary>
    Task LeaveAsync(ImmutableArray<ShardEpoch> shards, CancellationToken cancellationToken);

    /// <summary>Returns whether <see cref="LeaveAsync"/> has to reserve outbound mail that is being sent.</summary>
    internal bool IsSendingFor(ImmutableArray<ShardEpoch> shards) => false;

    /// <summary>Called when the shards were handed over or lost. Their in-memory state must be discarded.</summary>
    void Left(ImmutableArray<ShardEpoch> shards);
}
