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
    private readonly AccountMetrics _metrics;
    private readonly BoundedCache<AddressName, NameEntry> _names;
    private readonly BoundedCache<string, DomainRecord?> _domains;

    // Entry 0 has the first two domains in name order, and entry 1 the host's first domain.
    private readonly BoundedCache<int, ImmutableArray<DomainRecord>> _first;

    public DirectoryCache(IDirectoryStore store, AccountOptions options, TimeProvider time, AccountMetrics metrics)
    {
        _store = store;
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

    /// <summary>Looks up the name itself, then the name without its tag, then the domain's catch-all.</summary>
    public async ValueTask<NameEntry> FindRecipientAsync(AddressName name, CancellationToken cancellationToken)
    {
        var entry = await FindNameAsync(name, cancellationToken);
        if (entry.IsAbsent && name.TryWithoutTag(out var untagged))
        {
            entry = await FindNameAsync(untagged, cancellationToken);
        }

        return entry.IsAbsent && await FindNameAsync(name.CatchAll, cancellationToken) is { Alias: not null } all
            ? all
            : entry;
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
        if (alias is not null && account is not null && alias.Domain != account.Domain)
        {
            // The Unicode and ASCII forms of the name were added as separate domains. The requested form wins.
            var isAlias = DomainName.Fold(alias.DomainName) == name.Domain;
            (alias, account) = (isAlias ? alias : null, isAlias ? null : account);
        }

        var entry = alias is null && account is null ? NameEntry.Absent : new NameEntry(alias, account);
        _names.Set(name, entry, version);
        return entry;
    }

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
