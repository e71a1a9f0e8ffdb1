using System.Collections.Immutable;
using MailCluster.Actors.Storage;

namespace MailCluster.Actors.Profiles;

/// <summary>
/// The one cache of a node's stored settings (decision 96). Each feature declares a
/// <see cref="ProfileTable{TKey, TValue}"/>, and this class handles notices, races with reads, lifetimes and size.
/// A notice is only recorded. An entry is compared with those records at its next use, so no change scans the cache.
/// </summary>
internal sealed class ProfileCache(long bytesMax, TimeSpan lifetime, TimeProvider time)
{
    public const long DefaultBytes = 256 * 1024 * 1024;

    /// <summary>Converts the released limits, which count entries.</summary>
    public const long BytesPerAccount = 1024;

    /// <summary>Only a change that bypasses the nodes waits for this: a lost notice empties the cache.</summary>
    public static readonly TimeSpan DefaultLifetime = TimeSpan.FromDays(1);

    private readonly ChangeLog _changes = new();
    private UsageOrder[] _shares = NewShares();
    private ImmutableArray<IProfileTable> _tables = [];
    private long _evictions;

    /// <summary>Raised on any thread, once the cache no longer returns what the notices have made stale.</summary>
    public event Action<ImmutableArray<Notice>>? Noticed;

    /// <summary>Take it before a read whose result goes to <see cref="ProfileTable{TKey, TValue}.Fill"/>.</summary>
    public long Version => _changes.Version;

    public ImmutableArray<IProfileTable> Tables => _tables;

    public long Bytes => _shares.Sum(static share => share.Bytes);

    /// <summary>The number of profiles and scripts that were dropped for lack of room.</summary>
    public long Evictions => Volatile.Read(ref _evictions);

    /// <summary>Tables hold this lock while they call <see cref="TryUse"/> or <see cref="TryAdd"/>.</summary>
    public Lock Gate { get; } = new();

    public void Apply(ImmutableArray<Notice> notices)
    {
        lock (Gate)
        {
            foreach (var notice in notices)
            {
                _changes.Add(notice);
                if (notice.Kind == NoticeKind.All)
                {
                    RemoveAll();
                }
            }
        }

        Noticed?.Invoke(notices);
    }

    public void Clear() => Apply([Notice.Everything]);

    public void Register(IProfileTable table) => ImmutableInterlocked.Update(ref _tables, all => all.Add(table));

    /// <summary>Returns the timestamp at which an entry that is added now expires.</summary>
    public long NextExpiry()
    {
        var ticks = lifetime.TotalSeconds * time.TimestampFrequency;
        return time.GetTimestamp() + (long)Math.Min(ticks, long.MaxValue / 4.0);
    }

    /// <summary>Marks the entry as used. If it is stale, it is removed, and the result is false.</summary>
    public bool TryUse(ProfileEntry entry)
    {
        if (!IsCurrent(entry))
        {
            Remove(entry);
            return false;
        }

        var order = _shares[(int)entry.Share];
        order.Remove(entry);
        order.Add(entry);
        return true;
    }

    /// <summary>Makes room for the entry. Returns false if a change of its objects has overtaken its read.</summary>
    /// <param name="replaced">The entry that has the same key, or null.</param>
    public bool TryAdd(ProfileEntry entry, ProfileEntry? replaced)
    {
        if (!IsCurrent(entry))
        {
            return false;
        }

        if (replaced is not null)
        {
            Remove(replaced);
        }

        var own = _shares[(int)entry.Share];
        while (own.Bytes + entry.Bytes > LimitOf(entry.Share) && own.Oldest is { } oldest)
        {
            Evict(oldest);
        }

        while (Bytes + entry.Bytes > bytesMax && _shares.MaxBy(static share => share.Bytes)!.Oldest is { } oldest)
        {
            Evict(oldest);
        }

        own.Add(entry);
        return true;
    }

    private static UsageOrder[] NewShares() => [new(), new(), new()];

    private long LimitOf(CacheShare share) => share switch
    {
        CacheShare.Missing => bytesMax / 16,
        CacheShare.Scripts => bytesMax / 2,
        _ => bytesMax,
    };

    private bool IsCurrent(ProfileEntry entry)
    {
        if (entry.Version != Version && _changes.HasChanged(entry.ListDependencies(), entry.Version))
        {
            return false;
        }

        entry.Version = Version;
        return time.GetTimestamp() < entry.Expires;
    }

    private void Evict(ProfileEntry entry)
    {
        if (entry.Share != CacheShare.Missing && IsCurrent(entry))
        {
            _evictions++;
        }

        Remove(entry);
    }

    private void Remove(ProfileEntry entry)
    {
        _shares[(int)entry.Share].Remove(entry);
        entry.RemoveFromTable();
    }

    private void RemoveAll()
    {
        _shares = NewShares();
        foreach (var table in _tables)
        {
            table.RemoveAll();
        }
    }
}
