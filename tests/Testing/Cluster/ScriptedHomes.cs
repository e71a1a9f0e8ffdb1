using System.Collections.Immutable;
using MailCluster.Actors.Cluster;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Testing.Cluster;

/// <summary>A node's view of shard ownership, scripted by the test.</summary>
public sealed class ScriptedHomes(NodePeer self) : IShardHomes
{
    private readonly Dictionary<ShardId, ShardHome> _owners = [];

    public event Action? Changed;

    public NodePeer Self => self;

    /// <summary>The owner reported for shards that the test has not set.</summary>
    public ShardHome Preset { get; set; } = new(HomeKind.Unknown, 0, default);

    /// <summary>
    /// When false, the node's lease has expired by its own clock, so it owns no shard and knows no owner.
    /// </summary>
    public bool HasLease { get; set; } = true;

    public ImmutableArray<NodeRow> Nodes { get; set; } = [];

    /// <summary>Without a table of nodes, no move counts as planned.</summary>
    public bool IsLeased => HasLease && !Nodes.IsEmpty;

    public bool IsRenewalLate { get; set; }

    public ShardHome Find(ShardId shard)
    {
        var owner = _owners.GetValueOrDefault(shard, Preset);
        return HasLease || owner.Kind != HomeKind.Here ? owner : owner with { Kind = HomeKind.Unknown };
    }

    public void Set(ShardId shard, ShardHome owner)
    {
        _owners[shard] = owner;
        Changed?.Invoke();
    }

    public void Here(MailboxId mailbox, long epoch) => Set(ShardId.Of(mailbox), new(HomeKind.Here, epoch, self));

    public void There(MailboxId mailbox, NodePeer peer, long epoch) =>
        Set(ShardId.Of(mailbox), new(HomeKind.There, epoch, peer));

    public void Moving(MailboxId mailbox, long epoch) => Set(ShardId.Of(mailbox), new(HomeKind.Moving, epoch, default));
}
