using System.Runtime.InteropServices;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Limits;

/// <summary>
/// The permit reports for one shard under one epoch. A new source entity cannot tell whether its source was idle or has
/// just moved here, so it grants nothing until every node has reported for the shard. The reported permits wait here
/// until their entity takes them.
/// </summary>
/// <param name="since">The timestamp at which this node became the owner.</param>
/// <param name="awaited">The other nodes that were up at that time.</param>
internal sealed class ShardReports(
    ShardEpoch shard, long since, IEnumerable<NodePeer> awaited, IEqualityComparer<LimitKey> comparer)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<NodePeer, Holder> _holders =
        awaited.ToDictionary(static node => node, static _ => new Holder { IsAwaited = true });

    private readonly Dictionary<LimitKey, List<(Permit Permit, PermitState State)>> _untaken = new(comparer);
    private ShardOwnership _ownership = ShardOwnership.Gathering;
    private volatile bool _isOver;

    public ShardEpoch Shard => shard;

    public long Since => since;

    /// <summary>Increases whenever entities have something new to merge.</summary>
    public int Generation { get; private set; }

    /// <summary>True once this node has lost the shard, or owns it under a later epoch.</summary>
    public bool IsOver
    {
        get => _isOver;
        set => _isOver = value;
    }

    public ShardOwnership Ownership
    {
        get
        {
            lock (_gate)
            {
                return _ownership;
            }
        }
    }

    /// <summary>Returns the nodes that must be asked for a report.</summary>
    public NodePeer[] Missing()
    {
        lock (_gate)
        {
            return [.. _holders.Where(static one => one.Value.IsAwaited || one.Value.IsStale).Select(one => one.Key)];
        }
    }

    /// <summary>Returns the sources with reported permits of these nodes that no entity has taken yet.</summary>
    public LimitKey[] Untaken(uint holders)
    {
        lock (_gate)
        {
            return _untaken.Count == 0 ? [] :
            [
                .. _untaken.Where(one => one.Value.Exists(row => (SourceState.BitOf(row.Permit.Holder) & holders) != 0))
                    .Select(static one => one.Key),
            ];
        }
    }

    /// <summary>Returns the version of the node's latest complete report, or 0 if there is none.</summary>
    public long ReportedVersion(NodePeer node)
    {
        lock (_gate)
        {
            return _holders.GetValueOrDefault(node)?.Version ?? 0;
        }
    }

    /// <summary>Notes the version of a release, to recognise a report that it has overtaken.</summary>
    public void Released(NodePeer node, long version)
    {
        lock (_gate)
        {
            var holder = HolderOf(node);
            holder.LastRelease = Math.Max(holder.LastRelease, version);
        }
    }

    /// <summary>Applies one of the parts of a node's report.</summary>
    /// <returns>True if the report may list a permit that was released since. A new one is then needed.</returns>
    public bool Apply(NodePeer node, long version, uint parts, IEnumerable<ReportedPermit> permits)
    {
        lock (_gate)
        {
            var holder = HolderOf(node);
            if (version <= holder.Version || version < holder.Incoming)
            {
                return false;
            }

            if (version > holder.Incoming)
            {
                (holder.Incoming, holder.Parts, holder.IsStale) = (version, 0, false);
                DropUntaken(node);
            }

            foreach (var (source, binding, connection, isPending) in permits)
            {
                (CollectionsMarshal.GetValueRefOrAddDefault(_untaken, source, out _) ??= [])
                    .Add((new Permit(node, connection), new PermitState(binding, version, IsGranted: !isPending)));
                holder.IsStale |= version < holder.LastRelease;
            }

            if (++holder.Parts >= parts)
            {
                (holder.Version, holder.IsAwaited) = (version, false);
            }

            Generation++;
            return holder.IsStale;
        }
    }

    /// <summary>Stops waiting for dead nodes, and makes the entities drop their permits.</summary>
    public void Forget(Func<NodePeer, bool> isDead)
    {
        lock (_gate)
        {
            foreach (var node in _holders.Keys.Where(isDead).ToArray())
            {
                _holders.Remove(node);
            }

            Generation++;
        }
    }

    /// <summary>Updates the standing, and returns true if the shard has just stopped gathering reports.</summary>
    /// <param name="isOverdue">If true, it stops gathering even if a node has not reported.</param>
    public bool Settle(bool isOverdue)
    {
        lock (_gate)
        {
            var wasGathering = _ownership == ShardOwnership.Gathering;
            _ownership = !_holders.Values.Any(static holder => holder.IsAwaited) ? ShardOwnership.Complete
                : wasGathering && !isOverdue ? ShardOwnership.Gathering
                : ShardOwnership.Partial;
            return wasGathering && _ownership != ShardOwnership.Gathering;
        }
    }

    /// <summary>
    /// Adds a source's reported permits to its state, and removes those that a later report no longer lists. Returns
    /// true if it has removed any.
    /// </summary>
    public bool MergeInto(LimitKey source, SourceState state, Func<NodePeer, bool> isDead)
    {
        lock (_gate)
        {
            if (state.Shard == this && state.Generation == Generation)
            {
                return false;
            }

            (state.Shard, state.Generation) = (this, Generation);
            foreach (var (permit, reported) in _untaken.Remove(source, out var permits) ? permits : [])
            {
                var known = state.Find(permit) ?? reported;
                state.Put(permit, new(
                    known.Binding, Math.Max(known.Version, reported.Version), known.IsGranted || reported.IsGranted));
            }

            return state.RemoveAll((permit, known) =>
                known.Version < _holders.GetValueOrDefault(permit.Holder)?.Version || isDead(permit.Holder));
        }
    }

    /// <summary>Keeps only the latest complete report, in case an entity never started or a part was lost.</summary>
    private void DropUntaken(NodePeer node)
    {
        var complete = _holders[node].Version;
        foreach (var (source, permits) in _untaken)
        {
            permits.RemoveAll(one => one.Permit.Holder == node && one.State.Version != complete);
            _ = permits.Count == 0 && _untaken.Remove(source);
        }
    }

    private Holder HolderOf(NodePeer node) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_holders, node, out _) ??= new Holder();

    private sealed class Holder
    {
        /// <summary>True until the node has sent its first complete report.</summary>
        public bool IsAwaited { get; set; }

        public bool IsStale { get; set; }

        /// <summary>The version of the latest complete report.</summary>
        public long Version { get; set; }

        /// <summary>The version of the latest report of which a part has arrived.</summary>
        public long Incoming { get; set; }

        public uint Parts { get; set; }

        public long LastRelease { get; set; }
    }
}
