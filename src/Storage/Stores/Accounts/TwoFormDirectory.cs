using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Text;

namespace MailCluster.Storage.Stores.Accounts;

/// <summary>
/// A directory that treats the ASCII and Unicode forms of a name as one domain (RFC 5890 §2.3.2.4), whichever form it
/// was added with. Versions up to 0.3.0 allowed adding both. In that case a lookup tries the given form first, and then
/// the other.
/// </summary>
internal sealed class TwoFormDirectory(IDirectoryStore store) : IDirectoryStore
{
    public event Action<string> Changed
    {
        add => store.Changed += value;
        remove => store.Changed -= value;
    }

    event Action<string> IDirectoryStore.Noticed
    {
        add => store.Noticed += value;
        remove => store.Noticed -= value;
    }

    public ValueTask<TenantRecord?> FindTenantAsync(TenantId tenant, CancellationToken cancellationToken) =>
        store.FindTenantAsync(tenant, cancellationToken);

    public ValueTask<DomainRecord?> FindDomainAsync(string domain, CancellationToken cancellationToken) =>
        FirstAsync(domain, form => store.FindDomainAsync(form, cancellationToken));

    public ValueTask<AccountRecord?> FindAccountAsync(
        string localPart, string domain, CancellationToken cancellationToken) =>
        FirstAsync(domain, form => store.FindAccountAsync(localPart, form, cancellationToken));

    public ValueTask<AliasRecord?> FindAliasAsync(
        string localPart, string domain, CancellationToken cancellationToken) =>
        FirstAsync(domain, form => store.FindAliasAsync(localPart, form, cancellationToken));

    public ValueTask<DomainRecord?> FindHostDomainAsync(CancellationToken cancellationToken) =>
        store.FindHostDomainAsync(cancellationToken);

    public ValueTask<ImmutableArray<DomainRecord>> ListDomainsAsync(
        string? after, int limit, CancellationToken cancellationToken) =>
        store.ListDomainsAsync(after, limit, cancellationToken);

    public async ValueTask<ImmutableArray<AccountRecord>> ListAccountsAsync(
        string domain, string? after, int limit, CancellationToken cancellationToken) =>
        await store.ListAccountsAsync(await NameOfAsync(domain, cancellationToken), after, limit, cancellationToken);

    public async ValueTask<ImmutableArray<AliasRecord>> ListAliasesAsync(
        string domain, string? after, int limit, CancellationToken cancellationToken) =>
        await store.ListAliasesAsync(await NameOfAsync(domain, cancellationToken), after, limit, cancellationToken);

    public async Task<DirectoryChange> AddDomainAsync(
        string tenant, string domain, CancellationToken cancellationToken) =>
        await FindDomainAsync(domain, cancellationToken) is null
            ? await store.AddDomainAsync(tenant, domain, cancellationToken)
            : DirectoryChange.AlreadyExists;

    public async Task<DirectoryChange> RemoveDomainAsync(
        string domain, bool withUsers, CancellationToken cancellationToken) =>
        await store.RemoveDomainAsync(await NameOfAsync(domain, cancellationToken), withUsers, cancellationToken);

    public async Task<int> AddAccountsAsync(
        string domain, ImmutableArray<(string LocalPart, ScramKeys? Keys)> accounts,
        CancellationToken cancellationToken)
    {
        var name = await NameOfAsync(domain, cancellationToken);
        if (OtherForm(name) is { } other && await store.FindDomainAsync(other, cancellationToken) is not null)
        {
            var free = ImmutableArray.CreateBuilder<(string, ScramKeys?)>();
            foreach (var account in accounts)
            {
                if (await store.FindAccountAsync(account.LocalPart, other, cancellationToken) is null)
                {
                    free.Add(account);
                }
            }

            accounts = free.ToImmutable();
        }

        return accounts.IsEmpty ? 0 : await store.AddAccountsAsync(name, accounts, cancellationToken);
    }

    public Task<DirectoryChange> SetKeysAsync(
        string localPart, string domain, ScramKeys keys, CancellationToken cancellationToken) =>
        ChangeAsync(domain, form => store.SetKeysAsync(localPart, form, keys, cancellationToken));

    public Task<DirectoryChange> CompleteKeysAsync(
        AccountRecord account, ScramKeys keys, CancellationToken cancellationToken) =>
        store.CompleteKeysAsync(account, keys, cancellationToken);

    public Task<DirectoryChange> SetSuspendedAsync(
        string localPart, string domain, bool suspended, CancellationToken cancellationToken) =>
        ChangeAsync(domain, form => store.SetSuspendedAsync(localPart, form, suspended, cancellationToken));

    public Task<DirectoryChange> RemoveAccountAsync(
        string localPart, string domain, CancellationToken cancellationToken) =>
        ChangeAsync(domain, form => store.RemoveAccountAsync(localPart, form, cancellationToken));

    public async Task<DirectoryChange> AddAliasAsync(
        string localPart, string domain, ImmutableArray<string> targets, CancellationToken cancellationToken) =>
        await store.AddAliasAsync(
            localPart, await NameOfAsync(domain, cancellationToken), targets, cancellationToken);

    public Task<DirectoryChange> RemoveAliasAsync(
        string localPart, string domain, CancellationToken cancellationToken) =>
        ChangeAsync(domain, form => store.RemoveAliasAsync(localPart, form, cancellationToken));

    public ValueTask<MailboxTotals?> TotalsAsync(MailboxId mailbox, CancellationToken cancellationToken) =>
        store.TotalsAsync(mailbox, cancellationToken);

    private static string? OtherForm(string domain) => DomainName.OtherForm(DomainName.Fold(domain));

    /// <summary>Returns the form in which the domain is stored, or the given form if it does not exist.</summary>
    private async ValueTask<string> NameOfAsync(string domain, CancellationToken cancellationToken) =>
        OtherForm(domain) is null ? domain
            : (await FindDomainAsync(domain, cancellationToken))?.Name ?? domain;

    private static ValueTask<TRecord?> FirstAsync<TRecord>(string domain, Func<string, ValueTask<TRecord?>> find)
        where TRecord : class
    {
        return OtherForm(domain) is { } other ? EitherAsync(other) : find(domain);

        async ValueTask<TRecord?> EitherAsync(string other) => await find(domain) ?? await find(other);
    }

    private static async Task<DirectoryChange> ChangeAsync(
        string domain, Func<string, Task<DirectoryChange>> change)
    {
        var done = await change(domain);
        return done == DirectoryChange.NotFound && OtherForm(domain) is { } other ? await change(other) : done;
    }
}
