using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Limits;

/// <summary>
/// The permits that this node's connections hold or have requested, for all shards. Shard owners derive their counts
/// from this record, and it survives restarts of their actors. For a shard owned by this node, permits are normally
/// added only by the shard's actor.
/// </summary>
/// <param name="comparer">Compares limit keys.</param>
/// <param name="isPartOfCluster">If true, permits can also be looked up by shard.</param>
internal sealed class HeldPermits(IEqualityComparer<HomeKey> comparer, bool isPartOfCluster)
{
    /// <summary>
    /// Maximum number of empty tables kept for reuse. Clients with a single connection come and go often.
    /// </summary>
    private const int SparesMax = 256;

    private readonly Dictionary<HomeKey, Holding>?[] _byShard =
        new Dictionary<HomeKey, Holding>?[isPartOfCluster ? MailboxId.Shards : 1];

    private readonly Stack<Holding> _spares = [];
    private int _count;

    /// <summary>Number of permits, both those held and those still asked for.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <summary>
    /// Hold this lock from making a change or report until its message is queued, so that the other node receives them
    /// in the order in which they happened. Queueing a message never blocks.
    /// </summary>
    public Lock Gate { get; } = new();

    public bool Contains(HomeKey source, long connection)
    {
        lock (Gate)
        {
            return Find(source) is { } holding && holding.Permits.ContainsKey(connection);
        }
    }

    public int CountOf(HomeKey source)
    {
        lock (Gate)
        {
            return Find(source)?.Permits.Count ?? 0;
        }
    }

    public int CountOf(HomeKey source, string binding)
    {
        lock (Gate)
        {
            return Find(source)?.Tally.Of(binding) ?? 0;
        }
    }

    /// <summary>
    /// Takes a permit, normally from the shard's actor on this node. Returns true if it was granted or already held,
    /// and false if the client has reached its limit on this listener.
    /// </summary>
    /// <param name="others">Number of permits that other nodes are known to hold.</param>
    /// <param name="isNew">The permit was not held before.</param>
    /// <param name="isUnasked">
    /// True if the permit is taken without a grant, because the shard's owner is unreachable.
    /// </param>
    public bool TryHold(
        HomeKey source, string binding, long connection, int limit, int others, out bool isNew,
        bool isUnasked = false)
    {
        lock (Gate)
        {
            var holding = Find(source);
            var isAsked = false;
            isNew = false;
            if (holding is not null && holding.Permits.TryGetValue(connection, out var permit))
            {
                if (permit.AskedAt is null)
                {
                    return true;
                }

                isAsked = true;
            }

            if ((long)(holding?.Tally.Of(binding) ?? 0) - (isAsked ? 1 : 0) + others >= limit)
            {
                RemoveLocked(source, connection);
                return false;
            }

            isNew = true;
            Put(source, connection, new HeldPermit(binding, null, isUnasked));
            return true;
        }
    }

    /// <summary>Notes a pending permit; call before another node is asked for it.</summary>
    public void Ask(HomeKey source, string binding, long connection, NodePeer home)
    {
        lock (Gate)
        {
            Put(source, connection, new HeldPermit(binding, home));
        }
    }

    /// <summary>
    /// Records a permit that another node granted. Returns false if this node already holds the limit, which permits
    /// taken without a grant can cause. One node alone never admits more than the limit.
    /// </summary>
    public bool TryConfirm(HomeKey source, string binding, long connection, int limit)
    {
        lock (Gate)
        {
            var holding = Find(source);
            var isHeld = holding is not null && holding.Permits.TryGetValue(connection, out var permit)
                && permit.AskedAt is null;
            if (!isHeld && holding is not null && holding.Tally.Of(binding) - holding.Asked.Of(binding) >= limit)
            {
                return false;
            }

            Put(source, connection, new HeldPermit(binding, null));
            return true;
        }
    }

    /// <summary>Removes a permit. Returns false if it was not held.</summary>
    /// <param name="keepsUnasked">
    /// True when undoing a request: a permit taken since then without a grant is kept.
    /// </param>
    public bool Remove(HomeKey source, long connection, bool keepsUnasked = false)
    {
        lock (Gate)
        {
            return !(keepsUnasked && FindLocked(source, connection) is { IsUnasked: true })
                && RemoveLocked(source, connection);
        }
    }

    /// <summary>Removes a permit. The caller must hold <see cref="Gate"/>.</summary>
    public bool RemoveLocked(HomeKey source, long connection)
    {
        if (Find(source) is not { } holding || !holding.Permits.Remove(connection, out var permit))
        {
            return false;
        }

        holding.Count(permit, -1);
        _count--;
        if (holding.Permits.Count == 0)
        {
            MapOf(source).Remove(source);
            if (_spares.Count < SparesMax && holding.Permits.Capacity <= Holding.SpareCapacityMax)
            {
                _spares.Push(holding);
            }
        }

        return true;
    }

    /// <summary>Returns the permit, or null if it is gone. The caller must hold <see cref="Gate"/>.</summary>
    public HeldPermit? FindLocked(HomeKey source, long connection) =>
        Find(source) is { } holding && holding.Permits.TryGetValue(connection, out var permit) ? permit : null;

    /// <summary>Lists the current permits in a shard, grouped by limit key.</summary>
    public List<(HomeKey Source, long Connection)> Of(ShardId shard)
    {
        lock (Gate)
        {
            var rows = new List<(HomeKey, long)>();
            foreach (var (source, holding) in _byShard[shard.Number] ?? [])
            {
                rows.EnsureCapacity(rows.Count + holding.Permits.Count);
                foreach (var connection in holding.Permits.Keys)
                {
                    rows.Add((source, connection));
                }
            }

            return rows;
        }
    }

    private Holding? Find(HomeKey source) => MapOf(source).GetValueOrDefault(source);

    private Dictionary<HomeKey, Holding> MapOf(HomeKey source) =>
        _byShard[isPartOfCluster ? source.Shard.Number : 0] ??= new(comparer);

    private void Put(HomeKey source, long connection, HeldPermit permit)
    {
        var map = MapOf(source);
        if (!map.TryGetValue(source, out var holding))
        {
            map[source] = holding = _spares.TryPop(out var spare) ? spare : new Holding();
        }

        if (holding.Permits.TryGetValue(connection, out var before))
        {
            holding.Count(before, -1);
        }
        else
        {
            _count++;
        }

        holding.Permits[connection] = permit;
        holding.Count(permit, 1);
    }

    /// <param name="AskedAt">The node whose reply is pending, or null if the permit is held.</param>
    /// <param name="IsUnasked">True if the permit was taken without a grant from the shard's owner.</param>
    public readonly record struct HeldPermit(string Binding, NodePeer? AskedAt, bool IsUnasked = false);

    private sealed class Holding
    {
        public const int SpareCapacityMax = 16;

        private BindingTally _tally;
        private BindingTally _asked;

        public Dictionary<long, HeldPermit> Permits { get; } = [];

        public ref readonly BindingTally Tally => ref _tally;

        /// <summary>Permits that were requested and have no reply yet.</summary>
        public ref readonly BindingTally Asked => ref _asked;

        public void Count(in HeldPermit permit, int change)
        {
            _tally.Add(permit.Binding, change);
            if (permit.AskedAt is not null)
            {
                _asked.Add(permit.Binding, change);
            }
        }
    }
}
