using System.Collections.Immutable;
using MailCluster.Actors.Cluster;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Tests.Limits.Cluster;

/// <summary>One node's view of who owns the few shards that a run uses. It knows nothing about other shards.</summary>
internal sealed class OneHome(NodePeer self, ShardId[] shards) : IShardHomes
{
    private ShardHome _home = new(HomeKind.Unknown, 0, default);

    public event Action? Changed;

    public NodePeer Self => self;

    public ImmutableArray<NodeRow> Nodes { get; set; } = [];

    public bool IsLeased { get; set; }

    public ShardHome Find(ShardId shard) =>
        shards.Contains(shard) ? _home : new ShardHome(HomeKind.Unknown, 0, default);

    /// <summary>Sets the owner that this node believes in, or that there is none to ask.</summary>
    public void Set(HomeKind kind, long epoch, NodePeer owner = default)
    {
        _home = new ShardHome(kind, epoch, owner);
        Changed?.Invoke();
    }
}
