using MailCluster.Actors.Diagnosis.Timing;

namespace MailCluster.Actors.Profiles;

/// <param name="ReadAsync">Reads the value from the store, without caching it.</param>
internal sealed record CachedValue(object Key, object? Value, Func<Task<object?>> ReadAsync);

internal interface IProfileTable
{
    string Name { get; }

    /// <summary>The number of values that were read from the store.</summary>
    long Reads { get; }

    /// <summary>Lists all that the table would return now, so that a check can compare it with the store.</summary>
    List<CachedValue> List();

    /// <summary>Only the cache calls this, with its lock.</summary>
    void RemoveAll();
}

/// <summary>Declares one kind of value in the <see cref="ProfileCache"/>. A value must never be modified.</summary>
/// <remarks>The asynchronous methods throw <see cref="Storage.StoreUnavailableException"/>.</remarks>
internal sealed class ProfileTable<TKey, TValue> : IProfileTable
    where TKey : notnull
{
    private readonly ProfileCache _cache;
    private readonly Dictionary<TKey, SharedRead> _running = [];
    private HashSet<Entry>.AlternateLookup<TKey> _entries = ByKey.NewSet();
    private long _reads;

    public ProfileTable(ProfileCache cache, string name)
    {
        _cache = cache;
        Name = name;
        cache.Register(this);
    }

    public string Name { get; }

    public required Func<TKey, CancellationToken, ValueTask<TValue>> Read { get; init; }

    /// <summary>Lists the objects that a value was read from. It runs under the cache's lock.</summary>
    public required Func<TKey, TValue, Dependency[]> DependsOn { get; init; }

    public required Func<TKey, TValue, EntrySize> SizeOf { get; init; }

    public long Reads => Volatile.Read(ref _reads);

    /// <inheritdoc cref="ProfileCache.Version"/>
    public long Version => _cache.Version;

    public bool TryGet(TKey key, out TValue value)
    {
        lock (_cache.Gate)
        {
            if (_entries.TryGetValue(key, out var entry) && _cache.TryUse(entry))
            {
                value = entry.Value;
                return true;
            }
        }

        value = default!;
        return false;
    }

    public ValueTask<TValue> GetAsync(TKey key, CancellationToken cancellationToken) =>
        TryGet(key, out var value) ? new(value) : ReadAsync(key, cancellationToken);

    /// <summary>Like <see cref="GetAsync"/>, but callers share a read if no notice has come since it began.</summary>
    public ValueTask<TValue> GetSharedAsync(TKey key, CancellationToken cancellationToken)
    {
        SharedRead? read;
        lock (_cache.Gate)
        {
            if (TryGet(key, out var value))
            {
                return new(value);
            }

            if (!_running.TryGetValue(key, out read) || read.Version != Version)
            {
                read = NewSharedRead(key, Version);
                _running[key] = read;
            }
        }

        var shared = new ValueTask<TValue>(read.Task.Value.WaitAsync(cancellationToken));
        return CommandWaits.TimeAsync(WaitKind.Database, shared);
    }

    /// <summary>Caches a value that the caller has read, for example together with others.</summary>
    /// <param name="version">The <see cref="Version"/> from before the read.</param>
    public void Fill(TKey key, TValue value, long version)
    {
        var size = SizeOf(key, value);
        var entry = new Entry(this, key, value)
        {
            Version = version,
            Expires = _cache.NextExpiry(),
            Bytes = int.CreateSaturating(ProfileEntry.Overhead + size.Bytes),
            Share = size.Share,
        };
        lock (_cache.Gate)
        {
            _reads++;
            _entries.TryGetValue(key, out var replaced);
            if (_cache.TryAdd(entry, replaced))
            {
                _entries.Set.Add(entry);
            }
        }
    }

    List<CachedValue> IProfileTable.List()
    {
        List<CachedValue> values = [];
        lock (_cache.Gate)
        {
            foreach (var key in _entries.Set.Select(static entry => entry.Key).ToArray())
            {
                if (TryGet(key, out var value))
                {
                    values.Add(new(key, value, async () => await Read(key, CancellationToken.None)));
                }
            }
        }

        return values;
    }

    void IProfileTable.RemoveAll() => _entries = ByKey.NewSet();

    private async ValueTask<TValue> ReadAsync(TKey key, CancellationToken cancellationToken)
    {
        var version = Version;
        var value = await Read(key, cancellationToken);
        Fill(key, value, version);
        return value;
    }

    private SharedRead NewSharedRead(TKey key, long version) => new(version, new(() => ReadSharedAsync(key, version)));

    private async Task<TValue> ReadSharedAsync(TKey key, long version)
    {
        try
        {
            return await ReadAsync(key, CancellationToken.None);
        }
        finally
        {
            lock (_cache.Gate)
            {
                if (_running.GetValueOrDefault(key)?.Version == version)
                {
                    _running.Remove(key);
                }
            }
        }
    }

    /// <param name="Task">It is lazy, so that the read does not begin under the lock.</param>
    private sealed record SharedRead(long Version, Lazy<Task<TValue>> Task);

    private sealed class Entry(ProfileTable<TKey, TValue> table, TKey key, TValue value) : ProfileEntry
    {
        public TKey Key => key;

        public TValue Value => value;

        public override Dependency[] ListDependencies() => table.DependsOn(key, value);

        public override void RemoveFromTable() => table._entries.Remove(key);
    }

    /// <summary>Lets a set find entries by their keys. A dictionary would store each key a second time.</summary>
    private sealed class ByKey : IEqualityComparer<Entry>, IAlternateEqualityComparer<TKey, Entry>
    {
        public static HashSet<Entry>.AlternateLookup<TKey> NewSet() =>
            new HashSet<Entry>(new ByKey()).GetAlternateLookup<TKey>();

        public bool Equals(Entry? x, Entry? y) => Equals(x!.Key, y!);

        public int GetHashCode(Entry obj) => obj.Key.GetHashCode();

        public bool Equals(TKey alternate, Entry other) => EqualityComparer<TKey>.Default.Equals(alternate, other.Key);

        public int GetHashCode(TKey alternate) => alternate.GetHashCode();

        public Entry Create(TKey alternate) => throw new NotSupportedException();
    }
}
