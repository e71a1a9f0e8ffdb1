using System.Collections.Concurrent;
using System.Collections.Immutable;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Mailboxes.Folders;

/// <summary>
/// Gives the IMAP sessions of a node access to folders. Reads go to the store, and changes go to the node that owns the
/// mailbox.
/// </summary>
public sealed class OpenFolders : IDisposable
{
    /// <summary>How often subscriptions to other nodes' mailboxes are renewed.</summary>
    private static readonly TimeSpan WatchEvery = FolderAnswers.WatchFor / 3;

    /// <summary>
    /// The maximum total number of messages in the cached views of closed folders. Each takes 72 bytes.
    /// </summary>
    private const int ClosedMessagesMost = 128 * 1024;

    /// <summary>Counting a larger view costs more than reading the folder's counts from the store.</summary>
    private const int CountedInMemoryMax = 4096;

    private readonly Lock _gate = new();
    private readonly ClosedViews _closed = new(ClosedMessagesMost);
    private readonly Dictionary<MailboxId, List<OpenFolder>> _open = [];
    private readonly ConcurrentDictionary<MailboxId, long> _heard = new();
    private readonly IFolderStore _store;
    private readonly MailboxRegion _region;
    private readonly SplitChanges _changes;
    private readonly ShardAsks? _asks;
    private readonly ITimer? _watching;

    /// <param name="asks">Null on a single node.</param>
    public OpenFolders(IFolderStore store, MailboxRegion region, ShardAsks? asks)
    {
        (_store, _region, _asks) = (store, region, asks);
        _changes = new SplitChanges(store, region.Options, SendAsync);
        if (asks is not null)
        {
            _ = new FolderAnswers(region, asks);
            asks.Handle(Envelope.BodyOneofCase.MailboxHasChanged, OnChanged);
            asks.Homes.Changed += WatchAll;
            asks.LinkDown += OnLinkDown;
            asks.LinkUp += _ => WatchAll();
            _watching = asks.Time.CreateTimer(_ => WatchAll(), null, WatchEvery, WatchEvery);
        }
    }

    /// <summary>
    /// True on a single node, where open folders are notified of each change before it is acknowledged.
    /// </summary>
    public bool AreExact => _asks is null;

    internal TimeProvider Time => _region.Time;

    /// <summary>The number of folders that sessions have selected.</summary>
    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _open.Values.Sum(static folders => folders.Count);
            }
        }
    }

    /// <inheritdoc cref="IFolderStore.ListAsync"/>
    public ValueTask<MailboxFolders?> ListAsync(
        MailboxId mailbox, bool withCounts, CancellationToken cancellationToken) =>
        _store.ListAsync(mailbox, withCounts, cancellationToken);

    /// <inheritdoc cref="IFolderStore.FindAsync"/>
    internal ValueTask<MailboxFolders?> FindAsync(
        MailboxId mailbox, string name, CancellationToken cancellationToken) =>
        _store.FindAsync(mailbox, name, cancellationToken);

    /// <inheritdoc cref="IFolderStore.CountAsync"/>
    public async ValueTask<FolderCounts> CountAsync(
        MailboxId mailbox, FolderRow folder, CancellationToken cancellationToken)
    {
        if (folder.Counts is { } counts)
        {
            return counts;
        }

        OpenFolder? open;
        lock (_gate)
        {
            open = _open.GetValueOrDefault(mailbox)?.Find(other => other.Folder == folder.Id);
        }

        // A small open folder is counted in memory, once its view is as recent as the store's row.
        return open is { View.Count: <= CountedInMemoryMax }
            && await open.RefreshAsync(folder.HighestModSeq) is { } view
            ? view.CountAll(folder.RecentFrom) : await _store.CountAsync(mailbox, folder.Id, cancellationToken);
    }

    /// <inheritdoc cref="IFolderStore.FindRemovedAsync"/>
    public ValueTask<ImmutableArray<Uid>?> FindRemovedAsync(
        MailboxId mailbox, FolderId folder, ModSeq since, CancellationToken cancellationToken) =>
        _store.FindRemovedAsync(mailbox, folder, since, cancellationToken);

    /// <summary>Opens a folder for a session, which must release it with <see cref="Close"/>.</summary>
    public OpenFolder Open(MailboxId mailbox, FolderId folder)
    {
        OpenFolder? open;
        lock (_gate)
        {
            var others = _open.TryGetValue(mailbox, out var known) ? known : _open[mailbox] = [];
            open = others.Find(other => other.Folder == folder);
            if (open is null)
            {
                open = new OpenFolder(this, _store, mailbox, folder, _closed.Take(mailbox, folder));
                others.Add(open);
                // Subscribe before the first read, so that no change is missed.
                _region.News.Add(mailbox, open.Told);
            }

            open.Sessions++;
        }

        Watch(mailbox);
        return open;
    }

    public void Close(OpenFolder folder)
    {
        lock (_gate)
        {
            if (--folder.Sessions == 0)
            {
                _region.News.Remove(folder.Mailbox, folder.Told);
                var others = _open[folder.Mailbox];
                others.Remove(folder);
                if (others.Count == 0)
                {
                    _open.Remove(folder.Mailbox);
                    _heard.TryRemove(folder.Mailbox, out _);
                }

                if (folder.View is { } view)
                {
                    _closed.Keep(folder.Mailbox, folder.Folder, view);
                }
            }
        }
    }

    /// <summary>Applies a change on the node that owns the mailbox. A large change takes several commits.</summary>
    /// <param name="bodies">The bodies of the added messages, in order. Empty if they are already stored.</param>
    /// <exception cref="AskFailedException">It is unknown whether the change was made.</exception>
    public ValueTask<MailboxChanged> ChangeAsync(
        MailboxId mailbox, MailboxChange change, ImmutableArray<StoreOperation.InsertBody> bodies) =>
        _changes.ChangeAsync(mailbox, change, bodies);

    public void Dispose() => _watching?.Dispose();

    /// <summary>
    /// Returns whether this node currently receives the mailbox's change notifications. If so, a view stays valid until
    /// one arrives.
    /// </summary>
    internal bool HearsOf(MailboxId mailbox) => _asks is null || _region.IsHome(mailbox)
        || (_heard.TryGetValue(mailbox, out var heard)
            && _asks.Time.GetElapsedTime(heard) < FolderAnswers.WatchFor / 2);

    private ValueTask<MailboxChanged> SendAsync(
        MailboxId mailbox, MailboxChange change, ImmutableArray<StoreOperation.InsertBody> bodies, TimeSpan deadline) =>
        _asks is null
            ? _region.ChangeAsync(mailbox, change, bodies, deadline)
            : _asks.RouteAsync<ChangeAsk, MailboxChanged>(new ChangeAsk(_region, mailbox, change, bodies), deadline);

    private void WatchAll()
    {
        OpenFolder[] folders;
        lock (_gate)
        {
            folders = [.. _open.Values.SelectMany(static each => each)];
        }

        foreach (var folder in folders)
        {
            Watch(folder.Mailbox);
            var epoch = _asks!.Homes.Find(ShardId.Of(folder.Mailbox)).Epoch;
            if (epoch != folder.Epoch || !HearsOf(folder.Mailbox))
            {
                // The previous owner may not have sent its last notifications, or this one cannot be reached.
                folder.Epoch = epoch;
                folder.Doubt();
            }
        }
    }

    private void Watch(MailboxId mailbox)
    {
        if (_asks?.Homes.Find(ShardId.Of(mailbox)) is { Kind: HomeKind.There } home)
        {
            _asks.Tell(home.Peer, new Envelope { WatchMailbox = new WatchMailbox { Mailbox = mailbox.Value } });
        }
    }

    /// <summary>
    /// The other node drops its subscriptions with the link, so views are checked against the store until it responds
    /// again.
    /// </summary>
    private void OnLinkDown(NodePeer peer)
    {
        foreach (var mailbox in _heard.Keys.OrderBy(static mailbox => mailbox.Value))
        {
            if (_asks!.Homes.Find(ShardId.Of(mailbox)) is not { Kind: HomeKind.There } home || home.Peer == peer)
            {
                _heard.TryRemove(mailbox, out _);
            }
        }
    }

    private void OnChanged(RemoteAsk tell)
    {
        var changed = tell.Envelope.MailboxHasChanged;
        var mailbox = new MailboxId(changed.Mailbox);
        OpenFolder[] folders;
        lock (_gate)
        {
            folders = _open.TryGetValue(mailbox, out var open) ? [.. open] : [];
        }

        if (folders.Length == 0)
        {
            return;
        }

        var wasHeard = HearsOf(mailbox) && changed.Modseq != FolderAnswers.NewSubscription.Value;
        _heard[mailbox] = _asks!.Time.GetTimestamp();
        foreach (var folder in folders)
        {
            if (changed.Modseq > 0)
            {
                folder.Told(new ModSeq(changed.Modseq));
            }

            if (!wasHeard)
            {
                folder.Doubt();
            }
        }
    }
}
