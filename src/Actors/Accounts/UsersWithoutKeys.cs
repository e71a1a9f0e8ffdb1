using System.Collections.Frozen;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.Accounts;

/// <summary>
/// Tracks the users who have an imported password hash and no SCRAM credentials yet. The list is loaded at startup and
/// after each directory change, one query at a time. A listener that any of these users may use does not offer SCRAM,
/// because clients that prefer SCRAM could not log in.
/// </summary>
public sealed class UsersWithoutKeys : IDisposable
{
    /// <summary>The maximum number of names loaded.</summary>
    private const int NamesMax = 1000;

    private readonly IPasswordStore _store;
    private readonly IDirectoryStore _directory;
    private readonly Lock _gate = new();
    private volatile FrozenSet<string> _names = [];
    private bool _isAsking;
    private bool _isStale;

    public UsersWithoutKeys(IPasswordStore store, IDirectoryStore directory)
    {
        _store = store;
        _directory = directory;
        _directory.Changed += Refresh;
    }

    /// <summary>The reload in progress.</summary>
    internal PendingWork Pending { get; } = new();

    /// <summary>Returns whether any of the users may lack SCRAM credentials. It needs no lock and no I/O.</summary>
    /// <param name="users">
    /// The users allowed on the listener, folded by <see cref="DomainName.FoldAddress"/>, or null for all users.
    /// </param>
    public bool IsAnyIn(FrozenSet<string>? users)
    {
        var names = _names;
        return names.Count > 0 && (users is null || names.Count >= NamesMax || users.Overlaps(names));
    }

    /// <summary>Call before clients are served.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async Task LoadAsync(CancellationToken cancellationToken) =>
        _names = (await _store.ListWithoutKeysAsync(NamesMax, cancellationToken))
            .Select(DomainName.FoldAddress).ToFrozenSet();

    public void Dispose() => _directory.Changed -= Refresh;

    private void Refresh(string domain)
    {
        lock (_gate)
        {
            _isStale = true;
            if (_isAsking)
            {
                return;
            }

            _isAsking = true;
        }

        Pending.Add(AskAsync());
    }

    private async Task AskAsync()
    {
        while (IsToAsk())
        {
            try
            {
                await LoadAsync(CancellationToken.None);
            }
            catch (StoreUnavailableException)
            {
                // Keep the current list. When the store recovers, it raises Changed, which reloads the list.
            }
        }
    }

    private bool IsToAsk()
    {
        lock (_gate)
        {
            _isAsking = _isStale;
            _isStale = false;
            return _isAsking;
        }
    }
}
