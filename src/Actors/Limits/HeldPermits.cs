using System.Runtime.InteropServices;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Limits;

/// <summary>
/// The permits that this node's connections hold or have requested. A source entity that has moved learns its permits
/// from this record on every node. Each request, release and report takes the next number of one counter, its version,
/// so the entity can order them even if the network does not.
/// </summary>
/// <param name="comparer">Compares limit keys.</param>
/// <param name="isPartOfCluster">If true, permits can also be looked up by shard.</param>
internal sealed class HeldPermits(IEqualityComparer<LimitKey> comparer, bool isPartOfCluster)
{
    /// <summary>Maximum number of empty tables kept for reuse. Clients with one connection come and go often.</summary>
    private const int SparesMax = 256;

    private const int SpareCapacityMax = 16;

    private readonly Lock _gate = new();
    private readonly Dictionary<LimitKey, Holding>?[] _byShard =
        new Dictionary<LimitKey, Holding>?[isPartOfCluster ? MailboxId.Shards : 1];

    private readonly Stack<Holding> _spares = [];
    private int _count;
    private long _version;
    private long _reportedVersion;

    /// <summary>The number of permits, both held and requested.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <summary>Notes a permit as requested, unless it is held, and returns the version of the request.</summary>
    public long Request(LimitKey source, string binding, long connection)
    {
        lock (_gate)
        {
            var holding = FindOrAdd(source);
            _count += holding.Permits.TryAdd(connection, (binding, IsPending: true)) ? 1 : 0;
            return ++_version;
        }
    }

    /// <summary>
    /// Notes a requested permit as held. Returns false if this node's other connections have reached the limit, which
    /// permits taken without a grant can cause. One node alone never admits more than the limit.
    /// </summary>
    public bool TryHold(LimitKey source, string binding, long connection, int limit)
    {
        lock (_gate)
        {
            if (!MapOf(source).TryGetValue(source, out var holding)
                || !holding.Permits.TryGetValue(connection, out var permit) || !permit.IsPending)
            {
                // It is held already, or was released while its request was pending.
                return true;
            }

            if (holding.Held.Of(binding) >= limit)
            {
                return false;
            }

            holding.Permits[connection] = (binding, IsPending: false);
            holding.Held.Add(binding, 1);
            return true;
        }
    }

    /// <summary>Removes a permit and returns the version of its release, or null if it was not known.</summary>
    public long? Remove(LimitKey source, long connection)
    {
        lock (_gate)
        {
            var map = MapOf(source);
            if (!map.TryGetValue(source, out var holding) || !holding.Permits.Remove(connection, out var permit))
            {
                return null;
            }

            holding.Held.Add(permit.Binding, permit.IsPending ? 0 : -1);
            _count--;
            if (holding.Permits.Count == 0 && map.Remove(source)
                && _spares.Count < SparesMax && holding.Permits.Capacity <= SpareCapacityMax)
            {
                _spares.Push(holding);
            }

            return ++_version;
        }
    }

    /// <summary>Returns whether a report may have listed the request with this version.</summary>
    public bool IsReported(long version) => Volatile.Read(ref _reportedVersion) > version;

    public bool HasAny(ShardId shard)
    {
        lock (_gate)
        {
            return _byShard[shard.Number] is { Count: > 0 };
        }
    }

    /// <summary>Lists the permits in these shards, as of one version.</summary>
    public (long Version, List<ReportedPermit> Permits) Report(IEnumerable<ShardId> shards)
    {
        List<ReportedPermit> permits = [];
        lock (_gate)
        {
            foreach (var map in shards.Select(shard => _byShard[shard.Number]).OfType<Dictionary<LimitKey, Holding>>())
            {
                foreach (var (source, holding) in map)
                {
                    foreach (var (connection, (binding, isPending)) in holding.Permits)
                    {
                        permits.Add(new ReportedPermit(source, binding, connection, isPending));
                    }
                }
            }

            Volatile.Write(ref _reportedVersion, ++_version);
            return (_version, permits);
        }
    }

    private Dictionary<LimitKey, Holding> MapOf(LimitKey source) =>
        _byShard[isPartOfCluster ? source.Shard.Number : 0] ??= new(comparer);

    private Holding FindOrAdd(LimitKey source) =>
        CollectionsMarshal.GetValueRefOrAddDefault(MapOf(source), source, out _) ??=
            _spares.TryPop(out var spare) ? spare : new Holding();

    private sealed class Holding
    {
        private BindingTally _held;

        public Dictionary<long, (string Binding, bool IsPending)> Permits { get; } = [];

        /// <summary>Counts the permits that are not pending.</summary>
        public ref BindingTally Held => ref _held;
    }
}

/// <param name="IsPending">True if the holder has requested the permit and has no reply yet.</param>
internal readonly record struct ReportedPermit(LimitKey Source, string Binding, long Connection, bool IsPending);
