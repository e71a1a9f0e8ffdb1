using MailCluster.Shared.Limits;

namespace MailCluster.Actors.Limits;

/// <summary>
/// Caches connection refusals, so that a flood from a client at its limit is rejected without asking the shard's owner.
/// An entry is valid until one of the client's permits is released or the entry expires.
/// </summary>
internal sealed class Refusals(SourceLimitOptions options, TimeProvider time, LimitKey.Comparer comparer)
{
    /// <summary>
    /// Number of release counters, which clients share by hash. A collision only costs one extra request, so more
    /// counters would make no noticeable difference.
    /// </summary>
    private const int Stripes = 4096;

    private readonly Lock _gate = new();
    private readonly long _started = time.GetTimestamp();
    private readonly long[] _freed = new long[Stripes];
    private readonly ExpiringMap<Key, Refusal> _refusals =
        new(options.RefusalsMax, options.RefusalLifetime.Ticks, new KeyComparer(comparer));

    private long Now => time.GetElapsedTime(_started).Ticks;

    /// <summary>Returns the key's release counter. Read it before a request and pass it to <see cref="Add"/>.</summary>
    public long Freed(LimitKey source) => Volatile.Read(ref StripeOf(source));

    /// <summary>
    /// Invalidates the key's cached refusals. Notify the owner first, so a new request finds a free slot.
    /// </summary>
    public void Free(LimitKey source) => Interlocked.Increment(ref StripeOf(source));

    /// <summary>Returns true if a cached refusal applies. It does not apply to a request with a higher limit.</summary>
    public bool Answers(string binding, LimitKey source, int limit)
    {
        lock (_gate)
        {
            return _refusals.Count > 0
                && _refusals.TryGet(new Key(binding, source), Now, out var refusal)
                && limit <= refusal.Limit
                && refusal.Freed == Freed(source);
        }
    }

    public void Add(string binding, LimitKey source, int limit, long freed)
    {
        lock (_gate)
        {
            _refusals.Set(new Key(binding, source), new Refusal(limit, freed), Now);
        }
    }

    private ref long StripeOf(LimitKey source) => ref _freed[comparer.GetHashCode(source) & (Stripes - 1)];

    private readonly record struct Key(string Binding, LimitKey Source);

    /// <param name="Limit">The limit in force at the refusal.</param>
    /// <param name="Freed">The key's release counter before the request.</param>
    private readonly record struct Refusal(int Limit, long Freed);

    private sealed class KeyComparer(LimitKey.Comparer homes) : IEqualityComparer<Key>
    {
        public bool Equals(Key x, Key y) => homes.Equals(x.Source, y.Source) && x.Binding == y.Binding;

        public int GetHashCode(Key key) => homes.GetHashCode(key.Source);
    }
}
