using System.Collections.Immutable;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Storage;

namespace MailCluster.Actors.Accounts;

/// <summary>
/// Looks up names and domains through the <see cref="ProfileCache"/>, and reads those that it lacks as sets.
/// </summary>
/// <remarks>The methods throw <see cref="StoreUnavailableException"/>.</remarks>
internal sealed class DirectoryCache
{
    private readonly INameLookup? _sets;
    private readonly AccountMetrics _metrics;
    private readonly ProfileTable<AddressName, NameEntry> _names;
    private readonly ProfileTable<string, DomainRecord?> _domains;
    private readonly ProfileTable<DomainList, ImmutableArray<DomainRecord>> _first;

    /// <param name="sets">Null for a store in this process, which reads each name when it is needed.</param>
    /// <param name="ofDomains">In a node, it is the same cache as that of the names.</param>
    public DirectoryCache(
        IDirectoryStore store, INameLookup? sets, ProfileCache ofNames, ProfileCache ofDomains, AccountMetrics metrics)
    {
        _sets = sets;
        _metrics = metrics;
        _names = DirectoryTables.Names(ofNames, store);
        _domains = DirectoryTables.Domains(ofDomains, store);
        _first = DirectoryTables.Lists(ofDomains, store);
    }

    public async ValueTask<DomainRecord?> HostDomainAsync(CancellationToken cancellationToken) =>
        (await _first.GetAsync(DomainList.FirstOfHost, cancellationToken)).FirstOrDefault();

    public ValueTask<ImmutableArray<DomainRecord>> FirstDomainsAsync(CancellationToken cancellationToken) =>
        _first.GetAsync(DomainList.FirstTwo, cancellationToken);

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
            _domains.Fill(domain, found, versions.Domains);
        }

        foreach (var (name, entry) in read.Names.Where(each => read.Domains[each.Key.Domain] is not null))
        {
            Keep(name, entry, versions.Names);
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
        var entry = await _names.Read(name, cancellationToken);
        Keep(name, entry, version);
        return entry;
    }

    public ValueTask<DomainRecord?> FindDomainAsync(string domain, NameSet? read, CancellationToken stop) =>
        read is not null && read.Domains.TryGetValue(domain, out var one) ? new(one) : FindDomainAsync(domain, stop);

    public ValueTask<DomainRecord?> FindDomainAsync(string domain, CancellationToken cancellationToken) =>
        _domains.GetAsync(domain, cancellationToken);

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

    /// <summary>The key shares its strings with the account, which saves a tenth of the account's memory.</summary>
    private void Keep(AddressName name, NameEntry entry, long version)
    {
        var localPart = entry.Account?.LocalPart == name.LocalPart ? entry.Account.LocalPart : name.LocalPart;
        _names.Fill(new(localPart, SharedValues.Of(name.Domain)), entry, version);
    }
}
