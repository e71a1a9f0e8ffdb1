using System.Collections.Concurrent;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Records;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sieve;
using MailCluster.Storage.Stores;

namespace MailCluster.Jmap.Push;

/// <summary>Reads states for a node's <see cref="StateWatch"/>es, and passes on changes of their tenant.</summary>
internal sealed class StateWatches : IDisposable
{
    private readonly ConcurrentDictionary<StateWatch, bool> _watches = [];

    /// <summary>One change in a large tenant wakes many watches, which must not take all connections.</summary>
    private readonly SemaphoreSlim _listings = new(4);
    private readonly AccessDependencies _access;
    private readonly EmailIndexer _indexer;
    private readonly JmapFeatures _features;

    public StateWatches(AccessDependencies access, EmailIndexer indexer, Delegations delegations, JmapFeatures features)
    {
        (_access, _indexer, _features) = (access, indexer, features);
        Logins = new(access.Directory, access.Store.Directory, delegations);
        access.Store.Directory.Noticed += OnNoticed;
    }

    public LoginCheck Logins { get; }

    public OpenFolders Folders => _access.Folders;

    /// <summary>It is created on first use, because this class is created while the node starts.</summary>
    private RecordStates Records => field ??= _features.GetRequiredService<RecordStates>();

    /// <inheritdoc cref="StateWatch"/>
    public StateWatch Add(SaslIdentity user, Func<string, bool> wants, Action wake)
    {
        var watch = new StateWatch(this, user, wants, wake);
        _watches[watch] = true;
        return watch;
    }

    public void Remove(StateWatch watch) => _watches.TryRemove(watch, out _);

    public JmapRequest NewRequest(SaslIdentity user, CancellationToken cancellationToken) =>
        new(new DefaultHttpContext { RequestAborted = cancellationToken }, user, _access, _indexer);

    public async ValueTask<JmapAccount[]> ListAccountsAsync(JmapRequest request)
    {
        await _listings.WaitAsync(request.Aborted);
        try
        {
            return await request.ListAccountsAsync();
        }
        finally
        {
            _listings.Release();
        }
    }

    /// <summary>Returns nothing if the user has lost the account.</summary>
    public async ValueTask<TypeState[]> ReadAsync(JmapRequest request, JmapAccount account, Func<string, bool> wants)
    {
        var withCounts = wants("Mailbox");
        if (await request.Access.OpenAccountAsync(_indexer, account.Mailbox, withCounts, request.Aborted)
            is not { } mail)
        {
            return [];
        }

        var states = await Records.ReadAsync(account, wants);
        (states["Email"], states["Thread"]) = (mail.EmailState, mail.ThreadState);
        (states["EmailDelivery"], states["Mailbox"]) = (mail.DeliveryState, withCounts ? mail.MailboxState : "");
        return [.. states.Where(one => wants(one.Key)).Select(one => new TypeState(account.Id, one.Key, one.Value))];
    }

    public void Dispose()
    {
        _access.Store.Directory.Noticed -= OnNoticed;
        _listings.Dispose();
    }

    private void OnNoticed(string name)
    {
        if (ChangeTopic.ConcernsUsers(name) && !_watches.IsEmpty)
        {
            _ = Task.Run(() => DoubtAsync(name));
        }
        else if (SieveNotice.Parse(name) is { Level: SieveLevel.User, Id: var mailbox }
            && _watches.FirstOrDefault(one => one.Key.User.Mailbox.Value == mailbox).Key is { } watch)
        {
            _ = Task.Run(() => Records.Scripts.PublishAsync(NewRequest(watch.User, default).Primary));
        }
    }

    /// <summary>A domain that no longer exists may have belonged to any tenant.</summary>
    private async Task DoubtAsync(string name)
    {
        var tenant = ChangeTopic.TenantOf(name);
        try
        {
            tenant = ChangeTopic.IsTopic(name) ? tenant
                : await _access.Directory.FindTenantAsync(name, CancellationToken.None);
        }
        catch (StoreUnavailableException)
        {
            // All watches check their users.
        }

        foreach (var (watch, _) in _watches)
        {
            // After a move of the domain, its users' logins still have the former tenant.
            if (tenant is null || watch.User.Tenant == tenant
                || watch.User.Address.EndsWith(name, StringComparison.OrdinalIgnoreCase))
            {
                watch.Doubt();
            }
        }
    }
}
