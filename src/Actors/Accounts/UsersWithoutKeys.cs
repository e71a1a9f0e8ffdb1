using System.Collections.Frozen;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.Accounts;

/// <summary>
/// Users who have a hash of another server and no SCRAM keys yet, as this node knows them: asked for at the start and
/// after each change of the directory, one question at a time. While there are any, a binding that they may use does
/// not offer SCRAM: clients that prefer it could not log in.
/// </summary>
public sealed class UsersWithoutKeys : IDisposable
{
    /// <summary>Most names that are listed.</summary>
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

    /// <summary>Costs no lock and no I/O.</summary>
    /// <param name="users">
    /// Users who may use the binding, as <see cref="DomainName.FoldAddress"/> gives them; null: all.
    /// </param>
    public bool IsAnyIn(FrozenSet<string>? users)
    {
        var names = _names;
        return names.Count > 0 && (users is null || names.Count >= NamesMax || users.Overlaps(names));
    }

    /// <summary>Call before clients are served.</summary>
    /// <exception cref="StoreUnavailableException">The store cannot be asked.</exception>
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

        _ = AskAsync();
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
                // What is known stays; a store that comes back says that everything may have changed.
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
