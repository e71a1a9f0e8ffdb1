using MailCluster.Actors.Accounts;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores;

namespace MailCluster.Intake.JunkControl;

/// <summary>
/// Caches which users and tenants have a sender list or a quarantine, so that mail for all others is not matched.
/// </summary>
internal sealed class ListOwners : IDisposable
{
    /// <summary>Limits the effect of a lost notification, and drops owners whose lists have become empty.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(5);

    private readonly OwnerCache _cache;
    private readonly ISqlEngine _engine;

    public ListOwners(SenderListStore store, ISqlEngine engine, TimeProvider time)
    {
        (_cache, _engine) = (new(store.IsUsedAsync, store.FilterOwnersAsync, Lifetime, time), engine);
        engine.DirectoryChanged += Changed;

        // This event follows the first entry of a list, and the restore of a user from a backup.
        engine.LimitsChanged += _cache.Clear;
    }

    public OwnerCache Cache => _cache;

    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public ValueTask<bool> IsUsedAsync() => _cache.IsUsedAsync();

    /// <summary>Returns those of the owners that have a list or a quarantine.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<HashSet<ListOwner>> FilterAsync(IEnumerable<ListOwner> owners) =>
        [.. (await _cache.FilterAsync(owners.Select(static one => one.Value))).Select(static id => new ListOwner(id))];

    public void Dispose()
    {
        _engine.DirectoryChanged -= Changed;
        _engine.LimitsChanged -= _cache.Clear;
    }

    private void Changed(string domain)
    {
        if (domain.Length == 0)
        {
            _cache.Clear();
        }
    }
}
