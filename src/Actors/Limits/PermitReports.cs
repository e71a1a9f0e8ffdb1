using System.Collections.Concurrent;
using System.Collections.Immutable;
using MailCluster.Actors.Cluster;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Limits;

/// <summary>Keeps the <see cref="ShardReports"/> of the shards that this node owns, and knows the dead nodes.</summary>
internal sealed class PermitReports(EntityRelay relay, HeldPermits held, LimitKey.Comparer comparer)
{
    private readonly Lock _gate = new();
    private readonly ShardReports?[] _shards = new ShardReports?[MailboxId.Shards];
    private readonly ConcurrentDictionary<NodePeer, int> _counts = new();
    private volatile NodeRow[] _nodes = [];

    /// <summary>Raised when a shard has begun to gather reports.</summary>
    public event Action<ShardReports>? Began;

    public IEnumerable<ShardReports> All => _shards.OfType<ShardReports>();

    /// <summary>The number of other nodes' permits that the entities on this node count.</summary>
    public int Known => _counts.Sum(one => one.Key != relay.Owners.Self ? one.Value : 0);

    /// <summary>The part of <see cref="Known"/> whose holders cannot be reached.</summary>
    public int Silent =>
        _counts.Sum(one => one.Key != relay.Owners.Self && !relay.Transport.IsUp(one.Key) ? one.Value : 0);

    public void Count(NodePeer holder, int change)
    {
        if (_counts.AddOrUpdate(holder, static (_, by) => by, static (_, count, by) => count + by, change) == 0
            && IsDead(holder))
        {
            _counts.TryRemove(KeyValuePair.Create(holder, 0));
        }
    }

    /// <summary>Returns the shard's reports, or null if this node does not own the shard now.</summary>
    public ShardReports? Find(ShardId shard)
    {
        if (relay.Owners.Find(shard) is not { Kind: HomeKind.Here, Epoch: var epoch })
        {
            return null;
        }

        if (Volatile.Read(ref _shards[shard.Number]) is { } known && known.Shard.Epoch == epoch)
        {
            return known;
        }

        ShardReports begun;
        lock (_gate)
        {
            var before = _shards[shard.Number];
            if (before?.Shard.Epoch >= epoch)
            {
                return before.Shard.Epoch == epoch ? before : null;
            }

            before?.IsOver = true;
            var self = relay.Owners.Self;
            var others = _nodes.Where(node => node.State is NodeState.Up or NodeState.Draining && node.Id != self.Id);
            begun = new(new(shard, epoch), relay.Time.GetTimestamp(), others.Select(node => node.Peer), comparer);
            var (version, own) = held.Report([shard]);
            begun.Apply(self, version, parts: 1, own);
            begun.Settle(isOverdue: false);
            Volatile.Write(ref _shards[shard.Number], begun);
        }

        Began?.Invoke(begun);
        return begun;
    }

    public void Remove(ShardId shard)
    {
        lock (_gate)
        {
            Interlocked.Exchange(ref _shards[shard.Number], null)?.IsOver = true;
        }
    }

    /// <summary>Returns false if no node has joined or changed its state.</summary>
    public bool SetNodes(ImmutableArray<NodeRow> nodes)
    {
        lock (_gate)
        {
            var isSame = nodes.Select(static node => (node.Peer, node.State))
                .SequenceEqual(_nodes.Select(static node => (node.Peer, node.State)));
            _nodes = isSame ? _nodes : [.. nodes];
            return !isSame;
        }
    }

    public bool IsDead(NodePeer peer)
    {
        foreach (var node in _nodes)
        {
            if (node.Id == peer.Id)
            {
                return node.Incarnation.Value > peer.Incarnation.Value
                    || (node.Incarnation == peer.Incarnation && node.State == NodeState.Down);
            }
        }

        return false;
    }
}
