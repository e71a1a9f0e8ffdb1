using System.Collections.Immutable;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Limits;

namespace MailCluster.Actors.Limits;

/// <summary>
/// The permits that other nodes hold in the shards that this node owns. They are kept outside the actors, so they
/// survive actor restarts, and a client with no local connections needs no actor state.
/// </summary>
internal sealed class KnownPermits(
    IShardHomes homes, SourceLimitOptions options, TimeProvider time, LimitsMetrics metrics, HomeKey.Comparer comparer)
{
    private readonly Lock _gate = new();
    private readonly long _started = time.GetTimestamp();
    private readonly KnownShard?[] _shards = new KnownShard?[MailboxId.Shards];
    private readonly ExpiringMap<HomeKey, ImmutableArray<NodePeer>> _refused =
        new(options.RefusalsMax, options.RefusalLifetime.Ticks, comparer);

    /// <summary>Keys that were waiting under an earlier epoch of their shard. Their requests must be retried.</summary>
    private readonly List<HomeKey> _toWake = [];

    private ImmutableArray<NodeRow> _nodes = [];

    /// <summary>Requests permit reports for these shards. It is called under a lock, so it must not block.</summary>
    public required Action<ImmutableArray<int>> Gather { private get; init; }

    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _shards.Sum(shard => shard?.Count ?? 0);
            }
        }
    }

    public int CountOfSilent
    {
        get
        {
            lock (_gate)
            {
                return _shards.Sum(shard => shard?.CountOfSilent ?? 0);
            }
        }
    }

    private long Now => time.GetElapsedTime(_started).Ticks;

    public bool IsHere(HomeKey source) => homes.Find(source.Shard).Kind == HomeKind.Here;

    /// <summary>
    /// Returns how complete the counts of the key's shard are. If reports are still awaited, the key is woken later.
    /// Call from the shard's actor.
    /// </summary>
    public ShardOwnership StandingOf(HomeKey source)
    {
        var id = source.Shard;
        var home = homes.Find(id);
        if (home.Kind != HomeKind.Here)
        {
            return ShardOwnership.NotHere;
        }

        if (Volatile.Read(ref _shards[id.Number]) is { } known && known.Shard.Epoch == home.Epoch
            && known.Standing is var standing and not ShardOwnership.Gathering)
        {
            return standing;
        }

        lock (_gate)
        {
            var shard = Current(new ShardEpoch(id, home.Epoch), out var isNew);
            if (isNew && shard.Standing == ShardOwnership.Gathering)
            {
                Gather([id.Number]);
            }

            if (shard.Standing == ShardOwnership.Gathering)
            {
                shard.Wait(source);
            }

            return shard.Standing;
        }
    }

    public int CountOf(HomeKey source, string binding)
    {
        if (Volatile.Read(ref _shards[source.Shard.Number]) is not { Count: > 0 })
        {
            return 0;
        }

        lock (_gate)
        {
            return _shards[source.Shard.Number]?.Find(source)?.Of(binding) ?? 0;
        }
    }

    public int CountOf(HomeKey source)
    {
        lock (_gate)
        {
            return _shards[source.Shard.Number]?.Find(source)?.Count ?? 0;
        }
    }

    /// <summary>
    /// Grants a permit to another node's connection if the limit allows. Call from the shard's actor.
    /// </summary>
    /// <param name="others">Permits held by connections of this node.</param>
    /// <param name="isPartial">If true, there may be more permits than are known, so nothing is granted.</param>
    public Admission Grant(HomeKey source, string binding, Permit permit, int limit, int others, bool isPartial)
    {
        lock (_gate)
        {
            if (_shards[source.Shard.Number] is not { } shard || IsDead(permit.Holder))
            {
                return Admission.Unreachable;
            }

            var known = shard.Find(source);
            var before = known?.Find(permit);
            if (before is { IsGranted: true })
            {
                return Admission.Admitted;
            }

            if ((long)(known?.Of(binding) ?? 0) - (before is null ? 0 : 1) + others >= limit)
            {
                shard.Remove(source, permit);
                NoteRefused(source, permit.Holder);
                return Admission.TooMany;
            }

            if (isPartial)
            {
                return Admission.Unreachable;
            }

            shard.Grant(source, binding, permit);
            return Admission.Admitted;
        }
    }

    /// <summary>Removes a permit. Returns false if it was not known.</summary>
    public bool Remove(HomeKey source, Permit permit)
    {
        lock (_gate)
        {
            return _shards[source.Shard.Number] is { } shard && shard.Remove(source, permit);
        }
    }

    /// <summary>
    /// Returns and forgets the nodes that were refused a permit, so they can be told that one is free.
    /// </summary>
    public ImmutableArray<NodePeer> TakeRefused(HomeKey source)
    {
        lock (_gate)
        {
            if (_refused.Count == 0 || !_refused.TryGet(source, Now, out var peers))
            {
                return [];
            }

            _refused.Remove(source, Now);
            return peers;
        }
    }

    /// <summary>Applies a part of another node's permit report. Ignores shards that this node does not own.</summary>
    public Outcome Apply(NodePeer from, PermitReport report)
    {
        var outcome = new Outcome([], []);
        lock (_gate)
        {
            if (IsDead(from))
            {
                return outcome;
            }

            foreach (var number in report.Empty)
            {
                if (Current(number) is { } shard)
                {
                    shard.BeginReport(from);
                    shard.EndReport(from, outcome.Freed);
                    End(shard, outcome);
                }
            }

            foreach (var part in report.Shards)
            {
                if (Current(part.Shard) is { } shard)
                {
                    shard.Apply(from, part, outcome.Freed);
                    End(shard, outcome);
                }
            }
        }

        return outcome;
    }

    /// <summary>Abandons the peer's incomplete reports when its link goes down.</summary>
    public void LinkDown(NodePeer peer)
    {
        lock (_gate)
        {
            foreach (var shard in _shards)
            {
                shard?.BreakReport(peer);
            }
        }
    }

    /// <summary>Starts gathering permit reports for shards that this node has just taken.</summary>
    public void Arrived(ImmutableArray<ShardEpoch> shards)
    {
        lock (_gate)
        {
            var gathering = ImmutableArray.CreateBuilder<int>();
            foreach (var id in shards.Where(id => id.Shard.Cell == 0))
            {
                var shard = Current(id, out _);
                if (shard.Standing == ShardOwnership.Gathering)
                {
                    gathering.Add(id.Shard.Number);
                }
            }

            if (gathering.Count > 0)
            {
                Gather(gathering.ToImmutable());
            }
        }
    }

    /// <summary>Removes a shard's state and returns it, if any, for the new owner. It no longer changes.</summary>
    public KnownShard? Left(ShardId id)
    {
        lock (_gate)
        {
            var shard = id.Cell == 0 ? _shards[id.Number] : null;
            if (shard is not null)
            {
                Volatile.Write(ref _shards[id.Number], null);
            }

            return shard;
        }
    }

    /// <summary>Adopts the permits of other nodes that the shard's previous owner knew.</summary>
    public Outcome Moved(ShardMoved moved)
    {
        var outcome = new Outcome([], []);
        lock (_gate)
        {
            if (moved.Shard >= MailboxId.Shards
                || homes.Find(new ShardId(0, (int)moved.Shard)) is { Kind: HomeKind.There } there
                && there.Epoch >= moved.Epoch)
            {
                return outcome;
            }

            var shard = Current(new ShardEpoch(new ShardId(0, (int)moved.Shard), moved.Epoch), out var isNew);
            if (isNew && shard.Standing == ShardOwnership.Gathering)
            {
                Gather([(int)moved.Shard]);
            }

            foreach (var holder in moved.Holders)
            {
                var peer = new NodePeer(new NodeId(holder.Node), new Incarnation(holder.Incarnation));
                if (peer != homes.Self && !IsDead(peer))
                {
                    shard.Adopt(peer, holder.Sources);
                }
            }

            End(shard, outcome);
        }

        return outcome;
    }

    /// <summary>
    /// Applies a new list of nodes and drops the permits of dead ones. Returns null if nothing changed.
    /// </summary>
    public Outcome? NodesChanged(ImmutableArray<NodeRow> nodes)
    {
        lock (_gate)
        {
            if (IsSame(_nodes, nodes))
            {
                return null;
            }

            var outcome = new Outcome([], []);
            _nodes = nodes;
            foreach (var shard in _shards)
            {
                if (shard is null)
                {
                    continue;
                }

                foreach (var holder in shard.Holders.Where(holder => !nodes.Any(
                    node => node.Peer == holder && node.State != NodeState.Down)).ToArray())
                {
                    shard.RemoveNode(holder, outcome.Freed);
                }

                End(shard, outcome);
            }

            return outcome;
        }
    }

    /// <summary>Stops waiting for permit reports in the shards that have waited for GatherTime.</summary>
    /// <param name="gathering">Numbers of the shards that still wait for reports.</param>
    public Outcome SettleOverdue(out ImmutableArray<int> gathering)
    {
        var outcome = new Outcome([], []);
        var waiting = ImmutableArray.CreateBuilder<int>();
        lock (_gate)
        {
            outcome.Woken.AddRange(_toWake);
            _toWake.Clear();
            foreach (var shard in _shards)
            {
                if (shard is not { Standing: ShardOwnership.Gathering })
                {
                    continue;
                }

                var age = time.GetElapsedTime(shard.Since);
                if (age < options.GatherTime)
                {
                    waiting.Add(shard.Shard.Shard.Number);
                    continue;
                }

                outcome.Woken.AddRange(shard.Settle(isPatient: false));
                metrics.Gathered(age, isWhole: shard.Standing == ShardOwnership.Complete);
            }
        }

        gathering = waiting.ToImmutable();

        return outcome;
    }

    /// <summary>The reports still missing for shards at this node, by node and shard.</summary>
    public IEnumerable<(NodePeer Peer, int Shard)> Awaited(IEnumerable<int> numbers)
    {
        lock (_gate)
        {
            var awaited = new List<(NodePeer, int)>();
            foreach (var number in numbers)
            {
                if (_shards[number] is { } shard)
                {
                    foreach (var peer in shard.Awaited)
                    {
                        awaited.Add((peer, number));
                    }
                }
            }

            return awaited;
        }
    }

    /// <summary>
    /// After a node has reported or gone: wakes the waiting sources unless reports are still awaited.
    /// </summary>
    private void End(KnownShard shard, Outcome outcome)
    {
        var before = shard.Standing;
        outcome.Woken.AddRange(shard.Settle(isPatient: true));
        if (before == ShardOwnership.Gathering && shard.Standing != before)
        {
            metrics.Gathered(time.GetElapsedTime(shard.Since), isWhole: true);
        }
    }

    /// <summary>Returns the shard's state, or null if this node does not own the shard.</summary>
    private KnownShard? Current(uint number)
    {
        if (number >= MailboxId.Shards)
        {
            return null;
        }

        var id = new ShardId(0, (int)number);
        var home = homes.Find(id);
        if (home.Kind != HomeKind.Here)
        {
            return null;
        }

        var shard = Current(new ShardEpoch(id, home.Epoch), out var isNew);
        if (isNew && shard.Standing == ShardOwnership.Gathering)
        {
            Gather([id.Number]);
        }

        return shard;
    }

    private KnownShard Current(ShardEpoch id, out bool isNew)
    {
        var shard = _shards[id.Shard.Number];
        isNew = shard is null || shard.Shard.Epoch < id.Epoch;
        if (!isNew)
        {
            return shard!;
        }

        var fresh = new KnownShard(id, time.GetTimestamp(), comparer);
        foreach (var node in _nodes)
        {
            if (node.State is NodeState.Up or NodeState.Draining && node.Id != homes.Self.Id)
            {
                fresh.Await(node.Peer);
            }
        }

        End(fresh, new Outcome([], []));
        if (shard?.TakeWaiting() is { Count: > 0 } waiting)
        {
            _toWake.AddRange(waiting);
            Gather([]);
        }

        Volatile.Write(ref _shards[id.Shard.Number], fresh);
        return fresh;
    }

    private static bool IsSame(ImmutableArray<NodeRow> one, ImmutableArray<NodeRow> other)
    {
        if (one.Length != other.Length)
        {
            return false;
        }

        for (var i = 0; i < one.Length; i++)
        {
            if (one[i].Peer != other[i].Peer || one[i].State != other[i].State)
            {
                return false;
            }
        }

        return true;
    }

    private bool IsDead(NodePeer peer)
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

    private void NoteRefused(HomeKey source, NodePeer peer)
    {
        if (!_refused.TryGet(source, Now, out var peers))
        {
            peers = [];
        }

        _refused.Set(source, peers.Contains(peer) ? peers : peers.Add(peer), Now);
    }

    /// <param name="Freed">Keys for which permits were released.</param>
    /// <param name="Woken">Keys whose waiting requests can now be resumed.</param>
    public readonly record struct Outcome(List<HomeKey> Freed, List<HomeKey> Woken);
}
