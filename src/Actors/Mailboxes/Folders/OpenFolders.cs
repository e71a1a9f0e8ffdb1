using System.Collections.Immutable;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Mailboxes.Folders;

/// <summary>
/// Gives the IMAP sessions of a node access to folders. Reads go to the store, and changes go to the node that owns the
/// mailbox.
/// </summary>
public sealed partial class OpenFolders : IDisposable
{
    /// <summary>Counting a larger view costs more than reading the folder's counts from the store.</summary>
    private const int CountedInMemoryMax = 4096;

    private const int SelectedNamesMax = 64 * 1024;

    private readonly Lock _gate = new();
    private readonly ClosedViews _closed;
    private readonly Dictionary<MailboxId, List<OpenFolder>> _open = [];
    private readonly IFolderStore _store;
    private readonly MailboxRegion _region;
    private readonly SplitChanges _changes;
    private readonly FolderSubscriptions? _subscriptions;

    /// <summary>The folder that a name meant when it was last selected. It only suggests a view to reuse.</summary>
    private readonly BoundedCache<(MailboxId, string), FolderId> _selected;

    public OpenFolders(IFolderStore store, MailboxRegion region)
    {
        _store = store;
        _region = region;
        _closed = new(region.Options.ClosedFolderBytesMax, region.Time);
        _selected = new(SelectedNamesMax, TimeSpan.FromDays(1), region.Time);
        _changes = new SplitChanges(store, region.Options, region.ChangeAsync);
        _subscriptions = region.Relay is { } relay ? new FolderSubscriptions(relay, FoldersOf) : null;
    }

    /// <summary>
    /// True on a single node, where open folders are notified of each change before it is acknowledged.
    /// </summary>
    public bool AreExact => _subscriptions is null;

    internal TimeProvider Time => _region.Time;

    /// <summary>
    /// The number of folders that sessions have selected. Folder 0 of a <see cref="MailboxWatch"/> is left out.
    /// </summary>
    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _open.Values.Sum(static folders => folders.Count(static open => open.Folder != default));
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

    /// <inheritdoc cref="IFolderStore.FindWithViewAsync"/>
    internal async ValueTask<(MailboxFolders? Folders, FolderView? View)> FindWithViewAsync(
        MailboxId mailbox, string name)
    {
        if (AreExact)
        {
            // A single node looks up only the name. The view is read, if necessary, when the folder is opened.
            return (await FindAsync(mailbox, name, CancellationToken.None), null);
        }

        // With an earlier view of this folder, closed or still open, the store reads only the changes since then.
        FolderView? known = null;
        var id = FolderId.Inbox;
        if (name == FolderName.Inbox || _selected.TryGet((mailbox, name), out id))
        {
            lock (_gate)
            {
                known = _closed.Find(mailbox, id);
            }

            known ??= Array.Find(FoldersOf(mailbox), open => open.Folder == id)?.View;
        }

        var found = await _store.FindWithViewAsync(mailbox, name, known);
        if (name != FolderName.Inbox && found.Folders?.Find(name) is { } folder)
        {
            _selected.Set((mailbox, name), folder.Id);
        }

        return found;
    }

    /// <inheritdoc cref="KnownFolders.FindAsync"/>
    internal ValueTask<FolderId?> FindIdAsync(MailboxId mailbox, string name) =>
        _region.KnownFolders.FindAsync(_store, mailbox, name);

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
        if (open is { View.Count: <= CountedInMemoryMax })
        {
            var view = await open.RefreshAsync(folder.HighestModSeq);
            if (view is not null)
            {
                return view.CountAll(folder.RecentFrom);
            }
        }

        return await _store.CountAsync(mailbox, folder.Id, cancellationToken);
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
            if (!_open.TryGetValue(mailbox, out var others))
            {
                others = [];
                _open[mailbox] = others;
            }

            open = others.Find(other => other.Folder == folder);
            if (open is null)
            {
                open = new OpenFolder(this, _store, mailbox, folder, _closed.Take(mailbox, folder));
                others.Add(open);
                // Subscribe before the first read, so that no change is missed.
                _region.Notifications.Add(mailbox, open.Listener);
            }

            open.Sessions++;
            _subscriptions?.Add(mailbox);
        }

        _subscriptions?.Subscribe(mailbox);
        return open;
    }

    /// <summary>Releases a session's folder. After the last session, its view is cached for the next SELECT.</summary>
    public void Close(OpenFolder folder)
    {
        lock (_gate)
        {
            folder.Sessions--;
            if (folder.Sessions != 0)
            {
                return;
            }

            _region.Notifications.Remove(folder.Mailbox, folder.Listener);
            var others = _open[folder.Mailbox];
            others.Remove(folder);
            if (others.Count == 0)
            {
                _open.Remove(folder.Mailbox);
                _subscriptions?.Remove(folder.Mailbox);
            }

            if (folder.View is { } view)
            {
                _closed.Keep(folder.Mailbox, folder.Folder, view);
            }
        }
    }

    /// <summary>Returns a view with every acknowledged write (invariant I11), or null if the folder is gone.</summary>
    internal async ValueTask<FolderView?> ReadAsync(MailboxId mailbox, FolderId id)
    {
        var folder = Open(mailbox, id);
        try
        {
            return await folder.SynchronizeAsync();
        }
        finally
        {
            Close(folder);
        }
    }

    /// <summary>Applies a change on the node that owns the mailbox. A large change takes several commits.</summary>
    /// <param name="bodies">The bodies of the added messages, in order. Empty if they are already stored.</param>
    /// <exception cref="AskFailedException">It is unknown whether the change was made.</exception>
    public ValueTask<MailboxChanged> ChangeAsync(
        MailboxId mailbox, MailboxChange change, ImmutableArray<StoreOperation.InsertBody> bodies) =>
        _changes.ChangeAsync(mailbox, change, bodies);

    public void Dispose() => _subscriptions?.Dispose();

    /// <summary>
    /// Returns whether this node currently receives the mailbox's change notifications. If so, a view stays valid until
    /// one arrives.
    /// </summary>
    internal bool IsNotifiedOf(MailboxId mailbox) => _subscriptions?.IsNotifiedOf(mailbox) ?? true;

    private OpenFolder[] FoldersOf(MailboxId mailbox)
    {
        lock (_gate)
        {
            return _open.TryGetValue(mailbox, out var open) ? [.. open] : [];
        }
    }
}
