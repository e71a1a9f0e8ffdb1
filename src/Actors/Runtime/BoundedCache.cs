namespace MailCluster.Actors.Runtime;

/// <summary>
/// A cache of at most <c>entriesMax</c> entries that expire. It has two generations. When the young one reaches half
/// the limit, it replaces the old one, which is dropped. A hit in the old generation moves the entry to the young one.
/// Entries in use therefore stay cached, at the cost of one more dictionary lookup.
/// </summary>
/// <param name="lifetime">The default lifetime of an entry.</param>
internal sealed class BoundedCache<TKey, TValue>(int entriesMax, TimeSpan lifetime, TimeProvider time)
    where TKey : notnull
{
    private readonly Lock _gate = new();
    private readonly int _half = Math.Max(1, entriesMax / 2);
    private Dictionary<TKey, Entry> _young = [];
    private Dictionary<TKey, Entry> _old = [];
    private long _version;

    /// <summary>
    /// Increases with every invalidation. It keeps a value that was read from the store before an invalidation from
    /// being cached after it.
    /// </summary>
    public long Version
    {
        get
        {
            lock (_gate)
            {
                return _version;
            }
        }
    }

    public bool TryGet(TKey key, out TValue value) => TryGet(key, out value, out _);

    /// <param name="left">The entry's remaining lifetime, which is positive if the entry was found.</param>
    public bool TryGet(TKey key, out TValue value, out TimeSpan left)
    {
        var now = time.GetTimestamp();
        lock (_gate)
        {
            var isOld = !_young.TryGetValue(key, out var entry) && _old.Remove(key, out entry);
            left = entry.Lifetime - time.GetElapsedTime(entry.Since, now);
            if (isOld && left > TimeSpan.Zero)
            {
                Put(key, entry);
            }

            value = entry.Value;
            return left > TimeSpan.Zero;
        }
    }

    /// <param name="version">
    /// The <see cref="Version"/> from before the value was read, or null if the value cannot be stale.
    /// </param>
    public void Set(TKey key, TValue value, long? version = null) => Set(key, value, lifetime, version);

    /// <param name="ownLifetime">The lifetime of this entry.</param>
    /// <inheritdoc cref="Set(TKey, TValue, long?)"/>
    public void Set(TKey key, TValue value, TimeSpan ownLifetime, long? version = null)
    {
        var entry = new Entry(value, time.GetTimestamp(), ownLifetime);
        lock (_gate)
        {
            if (version is null || version == _version)
            {
                Put(key, entry);
                _old.Remove(key);
            }
        }
    }

    public void Remove(TKey key)
    {
        lock (_gate)
        {
            _version++;
            _young.Remove(key);
            _old.Remove(key);
        }
    }

    public void RemoveWhere(Func<TKey, bool> matches) => RemoveWhere((key, _) => matches(key));

    public void RemoveWhere(Func<TKey, TValue, bool> matches)
    {
        lock (_gate)
        {
            _version++;
            RemoveWhere(_young, matches);
            RemoveWhere(_old, matches);
        }
    }

    public void Clear()
    {
        lock (_gate)
        {
            _version++;
            _young = [];
            _old = [];
        }
    }

    private static void RemoveWhere(Dictionary<TKey, Entry> entries, Func<TKey, TValue, bool> matches)
    {
        foreach (var (key, entry) in entries)
        {
            if (matches(key, entry.Value))
            {
                entries.Remove(key);
            }
        }
    }

    private void Put(TKey key, Entry entry)
    {
        if (_young.Count >= _half && !_young.ContainsKey(key))
        {
            _old = _young;
            _young = [];
        }

        _young[key] = entry;
    }

    private readonly record struct Entry(TValue Value, long Since, TimeSpan Lifetime);
}
