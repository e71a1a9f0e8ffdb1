using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.Accounts;

/// <summary>
/// Keeps the names and domains of the store in bounded caches, including negative results. A directory change
/// invalidates the entries of its domain, and all entries expire after <see cref="AccountOptions.NameLifetime"/>.
/// </summary>
/// <remarks>The methods throw <see cref="StoreUnavailableException"/>.</remarks>
internal sealed class DirectoryCache : IDisposable
{
    private readonly IDirectoryStore _store;
    private readonly INameLookup? _sets;
    private readonly AccountMetrics _metrics;
    private readonly BoundedCache<AddressName, NameEntry> _names;
    private readonly BoundedCache<string, DomainRecord?> _domains;

    // Entry 0 has the first two domains in name order, and entry 1 the host's first domain.
    private readonly BoundedCache<int, ImmutableArray<DomainRecord>> _first;

    /// <param name="sets">Null for a store in this process, which reads each name when it is needed.</param>
    public DirectoryCache(
        IDirectoryStore store, INameLookup? sets, AccountOptions options, TimeProvider time, AccountMetrics metrics)
    {
        (_store, _sets) = (store, sets);
        _metrics = metrics;
        _names = new(options.NameCacheEntries, options.NameLifetime, time);
        _domains = new(options.DomainCacheEntries, options.NameLifetime, time);
        _first = new(4, options.NameLifetime, time);
        store.Noticed += Drop;
    }

    public void Dispose() => _store.Noticed -= Drop;

    public async ValueTask<DomainRecord?> HostDomainAsync(CancellationToken cancellationToken)
    {
        if (!_first.TryGet(1, out var first))
        {
            var version = _first.Version;
            first = await _store.FindHostDomainAsync(cancellationToken) is { } found ? [found] : [];
            _first.Set(1, first, version);
        }

        return first.FirstOrDefault();
    }

    /// <inheritdoc cref="PrefetchAsync(IEnumerable{AddressName}, NameUse, CancellationToken)"/>
    public ValueTask<NameSet?> PrefetchAsync(AddressName name, NameUse use, CancellationToken cancellationToken) =>
        _sets is null || IsCached(name, use) ? default : PrefetchAsync([name], use, cancellationToken);

    /// <summary>Reads all that is not cached of these names in one round trip. Returns null if nothing was.</summary>
    public async ValueTask<NameSet?> PrefetchAsync(
        IEnumerable<AddressName> names, NameUse use, CancellationToken cancellationToken)
    {
        if (_sets is null || names.Where(name => !IsCached(name, use)).SelectMany(name => FormsOf(name, use))
            .Where(static name => !name.IsNobodys).ToHashSet() is not { Count: > 0 } missing)
        {
            return null;
        }

        var versions = (Names: _names.Version, Domains: _domains.Version);
        var read = await _sets.ReadAsync(missing, use, cancellationToken);
        foreach (var (domain, found) in read.Domains)
        {
            _domains.Set(domain, found, versions.Domains);
        }

        foreach (var (name, entry) in read.Names.Where(each => read.Domains[each.Key.Domain] is not null))
        {
            _names.Set(name, entry, versions.Names);
        }

        return read;
    }

    /// <summary>Looks up the name itself, then the name without its tag, then the domain's catch-all.</summary>
    public ValueTask<NameEntry> FindRecipientAsync(AddressName name, CancellationToken cancellationToken) =>
        FindRecipientAsync(name, null, cancellationToken);

    /// <param name="read">The result of a prefetch, which is used before the cache. May be null.</param>
    public async ValueTask<NameEntry> FindRecipientAsync(
        AddressName name, NameSet? read, CancellationToken cancellationToken)
    {
        read ??= await PrefetchAsync(name, NameUse.Directory, cancellationToken);
        var entry = await FindNameAsync(name, read, cancellationToken);
        if (entry.IsAbsent && name.TryWithoutTag(out var untagged))
        {
            entry = await FindNameAsync(untagged, read, cancellationToken);
        }

        return entry.IsAbsent && await FindNameAsync(name.CatchAll, read, cancellationToken) is { Alias: not null } all
            ? all
            : entry;
    }

    public ValueTask<NameEntry> FindNameAsync(AddressName name, NameSet? read, CancellationToken cancellationToken)
    {
        if (read?.Names.GetValueOrDefault(name) is not { } entry)
        {
            return FindNameAsync(name, cancellationToken);
        }

        _metrics.NameFound(cached: false);
        return new(entry);
    }

    public async ValueTask<NameEntry> FindNameAsync(AddressName name, CancellationToken cancellationToken)
    {
        if (name.IsNobodys)
        {
            return NameEntry.Absent;
        }

        if (_names.TryGet(name, out var held))
        {
            _metrics.NameFound(cached: true);
            return held;
        }

        _metrics.NameFound(cached: false);
        var version = _names.Version;
        var alias = await _store.FindAliasAsync(name.LocalPart, name.Domain, cancellationToken);
        var account = await _store.FindAccountAsync(name.LocalPart, name.Domain, cancellationToken);
        var entry = NameEntry.Of(name, alias, account);
        _names.Set(name, entry, version);
        return entry;
    }

    public ValueTask<DomainRecord?> FindDomainAsync(string domain, NameSet? read, CancellationToken stop) =>
        read is not null && read.Domains.TryGetValue(domain, out var one) ? new(one) : FindDomainAsync(domain, stop);

    public async ValueTask<DomainRecord?> FindDomainAsync(string domain, CancellationToken cancellationToken)
    {
        if (_domains.TryGet(domain, out var held))
        {
            return held;
        }

        var version = _domains.Version;
        var found = await _store.FindDomainAsync(domain, cancellationToken);
        _domains.Set(domain, found, version);
        return found;
    }

    private static AddressName[] FormsOf(AddressName name, NameUse use) => use == NameUse.Login ? [name]
        : name.TryWithoutTag(out var untagged) ? [name, untagged, name.CatchAll] : [name, name.CatchAll];

    private bool IsCached(AddressName name, NameUse use)
    {
        var isKnown = _domains.TryGet(name.Domain, out var domain);
        if (!isKnown || domain is null)
        {
            return isKnown;
        }

        var entry = Cached(name);
        if (use != NameUse.Login)
        {
            entry = entry is { IsAbsent: true } && name.TryWithoutTag(out var untagged) ? Cached(untagged) : entry;
            entry = entry is { IsAbsent: true } ? Cached(name.CatchAll) : entry;
        }

        return entry is not null && (use != NameUse.Delivery || entry.Account is not { } own || _sets!.IsCached(own));

        NameEntry? Cached(AddressName form) =>
            form.IsNobodys ? NameEntry.Absent : _names.TryGet(form, out var held) ? held : null;
    }

    public async ValueTask<ImmutableArray<DomainRecord>> FirstDomainsAsync(CancellationToken cancellationToken)
    {
        if (_first.TryGet(0, out var held))
        {
            return held;
        }

        var version = _first.Version;
        var found = await _store.ListDomainsAsync(null, 2, cancellationToken);
        _first.Set(0, found, version);
        return found;
    }

    private void Drop(string domain)
    {
        if (!ChangeTopic.ConcernsUsers(domain))
        {
            return;
        }

        _first.Clear();
        if (ChangeTopic.TenantOf(domain) is { } tenant)
        {
            _domains.RemoveWhere((_, found) => found?.Tenant == tenant);
            _names.RemoveWhere((_, entry) => entry.Account?.Tenant == tenant || entry.Alias?.Group?.Tenant == tenant);
            return;
        }

        if (domain.Length == 0)
        {
            _domains.Clear();
            _names.Clear();
            return;
        }

        var folded = DomainName.Fold(domain);
        var other = DomainName.OtherForm(folded) ?? folded;
        _domains.Remove(folded);
        _domains.Remove(other);

        // The members of a group may be in any domain of its tenant.
        _names.RemoveWhere(
            (name, entry) => name.Domain == folded || name.Domain == other || entry.Alias?.Group is not null);
    }
}
