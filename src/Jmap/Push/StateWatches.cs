using System.Collections.Concurrent;
using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Mailboxes.JmapIndex;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Records;
using MailCluster.Shared.Sasl;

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
    private readonly ProfileCache _cache;

    public StateWatches(
        AccessDependencies access, EmailIndexer indexer, Delegations delegations, JmapFeatures features,
        ProfileCache cache)
    {
        (_access, _indexer, _features) = (access, indexer, features);
        Logins = new(access.Directory, access.Store.Directory, delegations);
        _cache = cache;
        cache.Noticed += OnNoticed;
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
        _cache.Noticed -= OnNoticed;
        _listings.Dispose();
    }

    private void OnNoticed(ImmutableArray<Notice> notices)
    {
        if (_watches.IsEmpty)
        {
            return;
        }

        _ = Task.Run(() => DoubtAsync(notices));
        foreach (var notice in notices.Where(static one => one.Kind == NoticeKind.Account && one.Has(Topics.Scripts)))
        {
            if (_watches.FirstOrDefault(one => one.Key.User.Mailbox.Value == notice.Id).Key is { } watch)
            {
                _ = Task.Run(() => Records.Scripts.PublishAsync(NewRequest(watch.User, default).Primary));
            }
        }
    }

    private async Task DoubtAsync(ImmutableArray<Notice> notices)
    {
        var concerned = new ConcernedUsers(notices, _access.Directory);
        foreach (var (watch, _) in _watches)
        {
            if (concerned.MayLoseLogin(watch.User) || await concerned.MayLoseRightsAsync(watch.User))
            {
                watch.Doubt();
            }
        }
    }
}
