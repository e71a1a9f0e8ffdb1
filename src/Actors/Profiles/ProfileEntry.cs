namespace MailCluster.Actors.Profiles;

/// <summary>The part of the cache that an entry may use. No client can displace all profiles with the others.</summary>
internal enum CacheShare : byte
{
    Profiles,

    /// <summary>Names that do not exist, which anybody can ask for. They get a sixteenth of the cache.</summary>
    Missing,

    /// <summary>Compiled scripts, which get half of the cache.</summary>
    Scripts,
}

/// <param name="Bytes">An estimate of the memory of the key and the value.</param>
internal readonly record struct EntrySize(long Bytes, CacheShare Share = CacheShare.Profiles)
{
    public static EntrySize OfMissing(string name) => new(Of(name), CacheShare.Missing);

    public static int Of(string? text) => string.IsNullOrEmpty(text) ? 0 : 26 + (2 * text.Length);
}

/// <summary>A value in the <see cref="ProfileCache"/>, whose lock guards it.</summary>
internal abstract class ProfileEntry
{
    /// <summary>The memory of an entry itself and of its slot in the table.</summary>
    public const int Overhead = 120;

    /// <summary>The value is known to include all changes up to this version.</summary>
    public required long Version { get; set; }

    /// <summary>The timestamp at which the entry expires.</summary>
    public required long Expires { get; init; }

    public required int Bytes { get; init; }

    public required CacheShare Share { get; init; }

    public ProfileEntry? Older { get; set; }

    public ProfileEntry? Newer { get; set; }

    public abstract Dependency[] ListDependencies();

    public abstract void RemoveFromTable();
}

/// <summary>Orders entries by their last use. A <see cref="LinkedList{T}"/> would add 56 bytes to each.</summary>
internal sealed class UsageOrder
{
    private ProfileEntry? _newest;

    public ProfileEntry? Oldest { get; private set; }

    public long Bytes { get; private set; }

    public void Add(ProfileEntry entry)
    {
        entry.Older = _newest;
        entry.Newer = null;
        _newest?.Newer = entry;
        _newest = entry;
        Oldest ??= entry;
        Bytes += entry.Bytes;
    }

    public void Remove(ProfileEntry entry)
    {
        entry.Older?.Newer = entry.Newer;
        entry.Newer?.Older = entry.Older;
        if (entry == Oldest)
        {
            Oldest = entry.Newer;
        }

        if (entry == _newest)
        {
            _newest = entry.Older;
        }

        Bytes -= entry.Bytes;
    }
}
