using MailCluster.Actors.Accounts;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Storage.Lookups;

/// <summary>A cache that is filled by the lookup of an account.</summary>
internal interface IAccountPart
{
    /// <summary>Adds statements to the batch, and returns the action that takes their results.</summary>
    Action Join(AccountBatch batch, NameUse use);
}

/// <summary>Reads names from PostgreSQL in one round trip, with all that their delivery or login needs.</summary>
/// <param name="parts">They are created at the first lookup, because some of them use the directory.</param>
internal sealed class AccountLookup(ISqlReader engine, MailProfiles profiles, Lazy<IAccountPart[]> parts)
    : INameLookup
{
    public bool IsCached(AccountRecord account) => IsCached(account.Id.Mailbox);

    public ValueTask<NameSet> ReadAsync(IReadOnlyCollection<AddressName> names, NameUse use, CancellationToken stop)
    {
        AddressName[] forms = [.. names.Union(names.Select(OtherForm))];
        var batch = new AccountBatch(
            Array.ConvertAll(forms, static name => name.Domain),
            Array.ConvertAll(forms, static name => name.LocalPart));
        var domains = batch.Add(
            DirectoryReads.FindDomains, (object)forms.Select(static name => name.Domain).Distinct().ToArray());
        var targets = batch.ForEachName(DirectoryReads.FindAlias);
        var accounts = batch.ForEachName(DirectoryReads.FindAccount.With(engine.Secrets));
        var fills = use == NameUse.Directory ? [] : Array.ConvertAll(parts.Value, part => part.Join(batch, use));
        return engine.ReadByIndexAsync(
            async session =>
            {
                await session.LookUpAsync(batch.Lookups).ConfigureAwait(false);
                Array.ForEach(fills, static fill => fill());
                var aliases = await DirectoryReads.AliasesOfAsync(session, targets.Rows).ConfigureAwait(false);
                var aliasOf = Finder(aliases, static alias => (alias.LocalPart, alias.DomainName));
                var accountOf = Finder(accounts.Rows, static account => (account.LocalPart, account.DomainName));
                var domainOf = Finder(domains.Rows, static domain => ("", domain.Name));
                return new NameSet(
                    names.ToDictionary(static name => name, name => NameEntry.Of(name, aliasOf(name), accountOf(name))),
                    names.Select(static name => name.Domain).Distinct()
                        .ToDictionary(static domain => domain, domain => domainOf(new("", domain))));
            },
            stop);
    }

    /// <summary>Fills the caches for deliveries whose recipients another node has looked up.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async Task ReadAsync(IEnumerable<MailboxId> mailboxes)
    {
        long[] ids = [.. mailboxes.Where(mailbox => !IsCached(mailbox)).Select(static one => one.Value)];
        if (ids.Length > 0)
        {
            var batch = new AccountBatch(ids);
            var fills = Array.ConvertAll(parts.Value, part => part.Join(batch, NameUse.Spool));
            await engine.LookUpAsync(batch.Lookups, CancellationToken.None).ConfigureAwait(false);
            Array.ForEach(fills, static fill => fill());
        }
    }

    private bool IsCached(MailboxId mailbox) => profiles.Accounts.TryGet(mailbox, out _);

    private static AddressName OtherForm(AddressName name) =>
        name with { Domain = DomainName.OtherForm(name.Domain) ?? name.Domain };

    /// <summary>Like <see cref="TwoFormDirectory"/>, the result tries the given form of a domain first.</summary>
    private static Func<AddressName, T?> Finder<T>(IEnumerable<T> rows, Func<T, (string Local, string Domain)> nameOf)
        where T : class
    {
        var byName = rows.ToLookup(
            row => new AddressName(Folded.LocalPart(nameOf(row).Local), Folded.Domain(nameOf(row).Domain)));
        return name => byName[name].FirstOrDefault() ?? byName[OtherForm(name)].FirstOrDefault();
    }
}
