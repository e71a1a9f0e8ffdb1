using MailCluster.Actors.Policy;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores;

namespace MailCluster.Frontend.Edge.Policy;

/// <summary>
/// Caches which users and tenants have a sender list or a quarantine, so that mail for all others needs no query.
/// </summary>
internal sealed class ListOwners : IDisposable
{
    /// <summary>Limits the effect of a lost notification, and drops owners whose lists have become empty.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(5);

    private readonly Lock _gate = new();
    private readonly SenderListStore _store;
    private readonly ISqlEngine _engine;
    private readonly TimeProvider _time;
    private Task<HashSet<ListOwner>>? _owners;
    private long _loaded;

    public ListOwners(SenderListStore store, ISqlEngine engine, TimeProvider time)
    {
        (_store, _engine, _time) = (store, engine, time);
        engine.DirectoryChanged += Changed;

        // This event follows the first entry of a list, and the restore of a user from a backup.
        engine.LimitsChanged += Drop;
    }

    /// <summary>The set is shared, and must not be changed.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public Task<HashSet<ListOwner>> GetAsync()
    {
        lock (_gate)
        {
            if (_owners is null or { IsCompleted: true, IsCompletedSuccessfully: false }
                || _time.GetElapsedTime(_loaded) > Lifetime)
            {
                (_loaded, _owners) = (_time.GetTimestamp(), LoadAsync());
            }

            return _owners;
        }
    }

    public void Dispose()
    {
        _engine.DirectoryChanged -= Changed;
        _engine.LimitsChanged -= Drop;
    }

    private async Task<HashSet<ListOwner>> LoadAsync() => [.. await _store.ListOwnersAsync(CancellationToken.None)];

    private void Changed(string domain)
    {
        if (domain.Length == 0)
        {
            Drop();
        }
    }

    private void Drop()
    {
        lock (_gate)
        {
            _owners = null;
        }
    }
}
