using System.Collections.Immutable;

namespace MailCluster.Actors.Accounts;

/// <summary>
/// Caches which mailboxes or tenants use a feature, such as a script or a sender list. Each owner is looked up by its
/// id, so the cost does not depend on how many others there are. While nobody uses the feature, none is looked up.
/// </summary>
/// <remarks>The asynchronous methods throw <see cref="Storage.StoreUnavailableException"/>.</remarks>
/// <param name="isUsed">Reads whether anybody uses the feature.</param>
/// <param name="filter">Reads which of these owners use it.</param>
internal sealed class OwnerCache(
    Func<ValueTask<bool>> isUsed, Func<long[], ValueTask<ImmutableArray<long>>> filter, TimeSpan lifetime,
    TimeProvider time)
{
    private const int OwnersMax = 100_000;

    /// <summary>The key under which the cache holds whether there is any owner.</summary>
    private const long Anybody = long.MinValue;

    private readonly BoundedCache<long, bool> _known = new(OwnersMax, lifetime, time);

    /// <summary>False only if the cache knows that nobody uses the feature.</summary>
    public bool MayBeUsed => !_known.TryGet(Anybody, out var any) || any;

    /// <summary>Returns false only if the cache knows that the owner does not use the feature.</summary>
    public bool MayContain(long owner) => MayBeUsed && (!_known.TryGet(owner, out var uses) || uses);

    public async ValueTask<bool> IsUsedAsync()
    {
        if (!_known.TryGet(Anybody, out var any))
        {
            var version = _known.Version;
            _known.Set(Anybody, any = await isUsed(), version);
        }

        return any;
    }

    public async ValueTask<bool> ContainsAsync(long owner) =>
        _known.TryGet(owner, out var uses) ? uses : await IsUsedAsync() && (await FilterAsync([owner])).Count > 0;

    /// <summary>Returns the owners that use the feature. All that are not cached are read with one query.</summary>
    public async ValueTask<HashSet<long>> FilterAsync(IEnumerable<long> owners)
    {
        var (found, unknown) = (new HashSet<long>(), new HashSet<long>());
        foreach (var owner in await IsUsedAsync() ? owners : [])
        {
            if (!_known.TryGet(owner, out var uses))
            {
                unknown.Add(owner);
            }
            else if (uses)
            {
                found.Add(owner);
            }
        }

        if (unknown.Count > 0)
        {
            var version = _known.Version;
            found.UnionWith(await filter([.. unknown]));
            foreach (var owner in unknown)
            {
                _known.Set(owner, found.Contains(owner), version);
            }
        }

        return found;
    }

    /// <summary>Take it before a read whose results go to <see cref="Fill"/> or <see cref="FillIsUsed"/>.</summary>
    public long Version => _known.Version;

    /// <summary>Whether anybody uses the feature, or null if that is not cached.</summary>
    public bool? CachedIsUsed => _known.TryGet(Anybody, out var any) ? any : null;

    public bool Knows(long owner) => _known.TryGet(owner, out _);

    public void Fill(long owner, bool uses, long version) => _known.Set(owner, uses, version);

    public void FillIsUsed(bool any, long version) => _known.Set(Anybody, any, version);

    public void Invalidate(long owner)
    {
        _known.Remove(owner);
        _known.Remove(Anybody);
    }

    public void Clear() => _known.Clear();
}
