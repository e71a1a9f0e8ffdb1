using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;

namespace MailCluster.Actors.Profiles;

/// <remarks>The methods throw <see cref="StoreUnavailableException"/>.</remarks>
internal interface IProfileStore
{
    /// <summary>Returns null if the account does not exist or was removed.</summary>
    ValueTask<AccountProfile?> FindProfileAsync(MailboxId mailbox, CancellationToken cancellationToken);

    /// <summary>Also answers for a removed account, which has no profile.</summary>
    ValueTask<MoveState> ReadMoveAsync(MailboxId mailbox) => new(MoveState.None);

    /// <param name="tenant">0 for the host. A tenant that does not exist has no settings.</param>
    ValueTask<TenantProfile> ReadProfileAsync(TenantId tenant, CancellationToken cancellationToken);
}

/// <summary>Gives features the cached profiles of accounts, tenants and the host.</summary>
/// <remarks>The asynchronous methods throw <see cref="StoreUnavailableException"/>.</remarks>
internal sealed class MailProfiles
{
    private const int TenantBytes = 64;
    private const int ArchiveBytes = 256;

    private readonly IProfileStore _store;

    public MailProfiles(ProfileCache cache, IProfileStore store)
    {
        _store = store;
        Cache = cache;
        Accounts = new(cache, "accounts")
        {
            Read = store.FindProfileAsync,
            DependsOn = AccountProfile.DependenciesOf,
            SizeOf = static (_, profile) => profile?.Size ?? default,
        };
        Tenants = new(cache, "tenants")
        {
            Read = store.ReadProfileAsync,
            DependsOn = TenantProfile.DependenciesOf,
            SizeOf = static (_, profile) =>
                new(TenantBytes + EntrySize.Of(profile.Sending) + (profile.Archive is null ? 0 : ArchiveBytes)),
        };
    }

    public ProfileCache Cache { get; }

    public ProfileTable<MailboxId, AccountProfile?> Accounts { get; }

    public ProfileTable<TenantId, TenantProfile> Tenants { get; }

    /// <inheritdoc cref="IProfileStore.FindProfileAsync"/>
    public ValueTask<AccountProfile?> FindAsync(MailboxId mailbox) =>
        Accounts.GetAsync(mailbox, CancellationToken.None);

    /// <inheritdoc cref="IProfileStore.ReadProfileAsync"/>
    public ValueTask<TenantProfile> GetAsync(TenantId tenant) =>
        Tenants.GetSharedAsync(tenant, CancellationToken.None);

    /// <inheritdoc cref="IProfileStore.ReadMoveAsync"/>
    public async ValueTask<MoveState> GetMoveAsync(MailboxId mailbox)
    {
        var profile = await FindAsync(mailbox);
        return profile?.Terms.Levels.Move ?? await _store.ReadMoveAsync(mailbox);
    }

    /// <summary>Returns the mailboxes whose profiles match. Those that are not cached share round trips.</summary>
    public ValueTask<HashSet<MailboxId>> FilterAsync(
        IEnumerable<MailboxId> mailboxes, Func<AccountProfile?, bool> matches) =>
        FilterAsync(Accounts, mailboxes, matches);

    /// <summary>Returns the tenants whose profiles match. Those that are not cached share round trips.</summary>
    public ValueTask<HashSet<TenantId>> FilterAsync(IEnumerable<TenantId> tenants, Func<TenantProfile, bool> matches) =>
        FilterAsync(Tenants, tenants, matches);

    private static async ValueTask<HashSet<TKey>> FilterAsync<TKey, TProfile>(
        ProfileTable<TKey, TProfile> table, IEnumerable<TKey> keys, Func<TProfile, bool> matches)
        where TKey : notnull
    {
        HashSet<TKey> found = [];
        HashSet<TKey>? missing = null;
        foreach (var key in keys)
        {
            if (!table.TryGet(key, out var profile))
            {
                missing ??= [];
                missing.Add(key);
            }
            else if (matches(profile))
            {
                found.Add(key);
            }
        }

        if (missing is not null)
        {
            var read = await ReadGroup.ReadAllAsync(missing, key => table.GetAsync(key, CancellationToken.None));
            found.UnionWith(missing.Where((_, index) => matches(read[index])));
        }

        return found;
    }
}
