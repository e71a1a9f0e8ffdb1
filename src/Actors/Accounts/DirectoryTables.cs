using System.Collections.Immutable;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Storage;

namespace MailCluster.Actors.Accounts;

internal enum DomainList
{
    /// <summary>The first two domains in name order.</summary>
    FirstTwo,

    /// <summary>The host's first domain.</summary>
    FirstOfHost,
}

/// <summary>Declares addresses and domains in the <see cref="ProfileCache"/>, including unknown ones.</summary>
internal static class DirectoryTables
{
    private const int AccountBytes = 520;
    private const int AppPasswordBytes = 400;
    private const int AliasBytes = 200;
    private const int MemberBytes = 32;

    /// <summary>It includes the <see cref="AccountTerms"/> that the domain's users share.</summary>
    private const int DomainBytes = 400;

    public static ProfileTable<AddressName, NameEntry> Names(ProfileCache cache, IDirectoryStore store) =>
        new(cache, "addresses")
        {
            Read = async (name, cancellationToken) =>
            {
                var alias = await store.FindAliasAsync(name.LocalPart, name.Domain, cancellationToken);
                var account = await store.FindAccountAsync(name.LocalPart, name.Domain, cancellationToken);
                return NameEntry.Of(name, alias, account);
            },
            DependsOn = DependenciesOf,
            SizeOf = SizeOf,
        };

    public static ProfileTable<string, DomainRecord?> Domains(ProfileCache cache, IDirectoryStore store) =>
        new(cache, "domains")
        {
            Read = store.FindDomainAsync,
            DependsOn = DependenciesOf,
            SizeOf = static (name, domain) => domain is null ? EntrySize.OfMissing(name) : new(SizeOf(domain)),
        };

    public static ProfileTable<DomainList, ImmutableArray<DomainRecord>> Lists(
        ProfileCache cache, IDirectoryStore store) => new(cache, "first domains")
    {
        Read = async (list, cancellationToken) =>
        {
            if (list == DomainList.FirstTwo)
            {
                return await store.ListDomainsAsync(null, 2, cancellationToken);
            }

            var first = await store.FindHostDomainAsync(cancellationToken);
            return first is null ? [] : [first];
        },
        DependsOn = static (_, domains) =>
        [
            Dependency.Any(NoticeKind.Domain, Topics.Directory),
            .. domains.SelectMany(static domain => DependenciesOf(domain.Name, domain)),
        ],
        SizeOf = static (_, domains) => new(domains.Sum(SizeOf)),
    };

    /// <summary>Lists the objects that a domain and its settings are read from.</summary>
    public static Dependency[] DependenciesOf(string name, DomainRecord? domain) => domain is null
        ? [Dependency.OfDomain(name)]
        : [Dependency.OfDomain(name), Dependency.Of(domain.Id), Dependency.Of(domain.Tenant, Topics.Directory)];

    private static Dependency[] DependenciesOf(AddressName name, NameEntry entry)
    {
        List<Dependency> all = [.. Dependency.OfName(name.ToString())];
        if (entry.Account is { } account)
        {
            all.Add(Dependency.Of(account.Id));
            all.Add(Dependency.Of(account.Tenant, Topics.Directory));
            all.Add(Dependency.OfPlan(account.Plan, Topics.Directory));
            all.Add(Dependency.OfPlan(account.TenantPlan, Topics.Directory));
        }

        if (entry.Alias?.Group is { } group)
        {
            all.Add(Dependency.Of(group.Tenant, Topics.Groups));
            all.Add(Dependency.Of(group.Tenant, Topics.Directory));

            // The members may be in any domain of the tenant, and a domain's notice does not name its tenant.
            all.Add(Dependency.Any(NoticeKind.Domain, Topics.Directory));
        }

        return [.. all];
    }

    private static long SizeOf(DomainRecord domain) => DomainBytes + (domain.Gateway?.Bytes ?? 0);

    private static EntrySize SizeOf(AddressName name, NameEntry entry)
    {
        long bytes = EntrySize.Of(name.LocalPart);
        if (entry.Account is { } account)
        {
            bytes += AccountBytes + (AppPasswordBytes * account.AppPasswords.Length);
            bytes += EntrySize.Of(account.DisplayName) + EntrySize.Of(account.ForeignHash);
            bytes += EntrySize.Of(account.DirectoryKey) + EntrySize.Of(account.ProviderSubject);
        }

        if (entry.Alias is { } alias)
        {
            bytes += AliasBytes + alias.Targets.Sum(static target => sizeof(long) + EntrySize.Of(target));
            bytes += MemberBytes * (alias.Group?.Members.Count ?? 0);
        }

        return new(bytes, entry.IsAbsent ? CacheShare.Missing : CacheShare.Profiles);
    }
}
