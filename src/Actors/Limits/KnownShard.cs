using MailCluster.Actors.Cluster.Wire;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Limits;

/// <summary>
/// The connection permits that other nodes hold in one shard, under one epoch. The caller must synchronise access.
/// </summary>
internal sealed class KnownShard(ShardEpoch shard, long since, IEqualityComparer<HomeKey> comparer)
{
    private readonly List<Peer> _peers = [];
    private readonly Dictionary<HomeKey, KnownSource> _sources = new(comparer);
    private HashSet<HomeKey>? _waitingSet;
    private List<HomeKey>? _waiting;
    private volatile int _count;
    private volatile ShardOwnership _standing = ShardOwnership.Gathering;
    private long _round;

    public ShardEpoch Shard => shard;

    /// <summary>Timestamp at which this node became the owner.</summary>
    public long Since => since;

    /// <summary>Number of connection permits held by other nodes. Safe to read on any thread.</summary>
    public int Count => _count;

    /// <summary>How complete the counts are. Safe to read on any thread.</summary>
    public ShardOwnership Standing => _standing;

    public IEnumerable<(HomeKey Source, KnownSource Known)> Sources => _sources.Select(one => (one.Key, one.Value));

    public IEnumerable<NodePeer> Awaited =>
        _peers.Where(peer => peer.IsAwaited && !peer.HasReported).Select(peer => peer.Who);

    /// <summary>Connection permits of nodes that were asked for a report and have not sent it.</summary>
    public int CountOfSilent => _sources.Values.Sum(
        source => _peers.Where(peer => peer.IsAwaited && !peer.HasReported).Sum(peer => source.CountOf(peer.Who)));

    /// <summary>Nodes that were awaited, have reported, or were granted a connection permit.</summary>
    public IEnumerable<NodePeer> Holders => _peers.Select(peer => peer.Who);

    /// <summary>Nodes whose connection permits are known, from their own report or from the previous owner.</summary>
    public IEnumerable<NodePeer> Heard =>
        _peers.Where(peer => peer.HasReported || peer.IsVouched || !peer.IsAwaited).Select(peer => peer.Who);

    public void Await(NodePeer peer) => Of(peer).IsAwaited = true;

    public KnownSource? Find(HomeKey source) => _sources.GetValueOrDefault(source);

    /// <summary>Registers a key to be woken when the shard stops gathering reports.</summary>
    public void Wait(HomeKey source)
    {
        if ((_waitingSet ??= new(comparer)).Add(source))
        {
            (_waiting ??= []).Add(source);
        }
    }

    public void Grant(HomeKey source, string binding, Permit permit)
    {
        Of(permit.Holder);
        Put(source, permit, new KnownPermit(binding, _round, IsGranted: true));
    }

    public bool Remove(HomeKey source, Permit permit) =>
        Find(source) is { } known && Forget(source, known, known.Remove(permit));

    public void BeginReport(NodePeer from) => Of(from).Round = ++_round;

    private void Report(HomeKey source, Permit permit, string binding, bool isGranted)
    {
        var before = Find(source)?.Find(permit);
        Put(source, permit, new KnownPermit(binding, _round, isGranted || before is { IsGranted: true }));
    }

    /// <summary>
    /// Keeps a known connection permit whose request to this node is pending; it may already have been granted.
    /// </summary>
    private void Touch(HomeKey source, Permit permit)
    {
        if (Find(source) is { } known && known.Find(permit) is { } before)
        {
            known.Put(permit, before with { Round = _round });
        }
    }

    /// <param name="freed">Receives the keys for which connection permits were released.</param>
    public void EndReport(NodePeer from, List<HomeKey> freed)
    {
        var peer = Of(from);
        if (peer.Round == 0)
        {
            return;
        }

        RemoveBefore(from, peer.Round, freed);
        peer.Round = 0;
        peer.HasReported = true;
    }

    /// <summary>Abandons a node's incomplete report because its link broke.</summary>
    public void BreakReport(NodePeer from)
    {
        if (_peers.Find(peer => peer.Who == from) is { } peer)
        {
            peer.Round = 0;
        }
    }

    /// <summary>Applies one part of a node's report of its connection permits.</summary>
    public void Apply(NodePeer from, ShardPermits part, List<HomeKey> freed)
    {
        if (part.IsFirst)
        {
            BeginReport(from);
        }

        foreach (var row in part.Sources)
        {
            if (HomeKey.Of(row.Subject) is not { } source)
            {
                continue;
            }

            foreach (var connection in row.Held)
            {
                Report(source, new Permit(from, connection), row.Binding, isGranted: true);
            }

            foreach (var connection in row.AskedElsewhere)
            {
                Report(source, new Permit(from, connection), row.Binding, isGranted: false);
            }

            foreach (var connection in row.Asked)
            {
                Touch(source, new Permit(from, connection));
            }
        }

        if (part.IsLast)
        {
            EndReport(from, freed);
        }
    }

    /// <summary>
    /// Adopts a node's connection permits as the previous owner knew them, unless that node has already reported them
    /// itself.
    /// </summary>
    public void Adopt(NodePeer holder, IEnumerable<SourcePermits> rows)
    {
        var peer = Of(holder);
        peer.IsVouched = true;
        if (peer.HasReported)
        {
            return;
        }

        foreach (var row in rows)
        {
            if (HomeKey.Of(row.Subject) is not { } source)
            {
                continue;
            }

            foreach (var connection in row.Held)
            {
                Report(source, new Permit(holder, connection), row.Binding, isGranted: true);
            }
        }
    }

    /// <summary>Drops the connection permits of a node whose lease has ended.</summary>
    public void RemoveNode(NodePeer holder, List<HomeKey> freed)
    {
        RemoveBefore(holder, long.MaxValue, freed);
        _peers.RemoveAll(peer => peer.Who == holder);
    }

    /// <summary>
    /// Updates the shard's standing. Returns the waiting sources to wake; none while reports are still gathered.
    /// </summary>
    /// <param name="isPatient">If true, gathering continues while an awaited node has not reported.</param>
    public List<HomeKey> Settle(bool isPatient)
    {
        var isSilent = _peers.Any(peer => peer.IsAwaited && !peer.HasReported);
        if (isSilent && isPatient && _standing == ShardOwnership.Gathering)
        {
            return [];
        }

        _standing = _peers.Any(peer => peer.IsAwaited && !peer.HasReported && !peer.IsVouched)
            ? ShardOwnership.Partial
            : ShardOwnership.Complete;
        return TakeWaiting();
    }

    public List<HomeKey> TakeWaiting()
    {
        var waiting = _waiting ?? [];
        (_waiting, _waitingSet) = (null, null);
        return waiting;
    }

    private void RemoveBefore(NodePeer holder, long round, List<HomeKey> freed)
    {
        foreach (var (source, known) in _sources.ToArray())
        {
            if (Forget(source, known, known.RemoveBefore(holder, round)))
            {
                freed.Add(source);
            }
        }
    }

    private void Put(HomeKey source, Permit permit, KnownPermit known)
    {
        if (!_sources.TryGetValue(source, out var all))
        {
            _sources[source] = all = new KnownSource();
        }

        _count += all.Put(permit, known);
    }

    private bool Forget(HomeKey source, KnownSource known, int removed)
    {
        _count -= removed;
        if (known.Count == 0)
        {
            _sources.Remove(source);
        }

        return removed > 0;
    }

    private Peer Of(NodePeer who)
    {
        var peer = _peers.Find(peer => peer.Who == who);
        if (peer is null)
        {
            _peers.Add(peer = new Peer(who));
        }

        return peer;
    }

    private sealed class Peer(NodePeer who)
    {
        public NodePeer Who => who;

        /// <summary>True if the node was up when this node took the shard, so its report is expected.</summary>
        public bool IsAwaited { get; set; }

        public bool HasReported { get; set; }

        public bool IsVouched { get; set; }

        /// <summary>Number of the report that is coming in; 0: none.</summary>
        public long Round { get; set; }
    }
}
