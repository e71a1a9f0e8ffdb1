using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Mailboxes.Folders;

/// <summary>
/// A folder that sessions on this node have selected. They share one view, which is updated by reading the changes
/// since its MODSEQ from the store. Sessions are therefore unaffected when the mailbox moves or its owner dies.
/// </summary>
public sealed class OpenFolder
{
    private static readonly TimeSpan RetryDelayMin = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan RetryDelayMax = TimeSpan.FromSeconds(8);

    private readonly Lock _gate = new();
    private readonly OpenFolders _folders;
    private readonly IFolderStore _store;
    private readonly MailboxId _mailbox;
    private readonly FolderId _folder;
    private FolderView? _view;

    /// <summary>
    /// The result of the read that has been requested but has not started; null if there is none. Callers share it,
    /// because a read that starts later sees every change that any of them needs.
    /// </summary>
    private TaskCompletionSource<FolderView?>? _nextRead;
    private bool _isReading;

    /// <summary>The read in progress, and the <see cref="Version"/> just before it started.</summary>
    private (Task<FolderView?> Task, long Version)? _currentRead;

    /// <summary>The highest MODSEQ that this node knows to be committed.</summary>
    private long _highestNotified;
    private long _version = 1;

    /// <summary>The <see cref="Version"/> at the start of the last successful read.</summary>
    private long _readVersion;
    private TimeSpan _retryDelay = RetryDelayMin;
    private bool _isRetryPending;

    /// <param name="view">
    /// The cached view from when the folder was last open, or null if the folder must be read in full.
    /// </param>
    internal OpenFolder(
        OpenFolders folders, IFolderStore store, MailboxId mailbox, FolderId folder, FolderView? view)
    {
        _folders = folders;
        _store = store;
        _mailbox = mailbox;
        _folder = folder;
        _view = view;
        Listener = OnNotified;
    }

    /// <summary>The mailbox may have changed, or a failed read should be repeated. Raised on any thread.</summary>
    public event Action? Changed;

    internal MailboxId Mailbox => _mailbox;

    internal FolderId Folder => _folder;

    /// <summary>The view of the last read; null if there was none or the folder is gone.</summary>
    internal FolderView? View
    {
        get
        {
            lock (_gate)
            {
                return _view;
            }
        }
    }

    /// <summary>Increases whenever this node learns that the mailbox may have changed.</summary>
    internal long Version => Volatile.Read(ref _version);

    /// <summary>The listener for <see cref="MailboxNotifications"/> and for notifications from other nodes.</summary>
    internal Action<ModSeq> Listener { get; }

    /// <summary>The number of sessions that have the folder open. <see cref="OpenFolders"/> locks it.</summary>
    internal int Sessions { get; set; }

    /// <summary>
    /// Returns a view that includes the given MODSEQ and every change that this node was notified of, or null if the
    /// folder is gone. In a cluster, notifications may be late or lost.
    /// </summary>
    /// <exception cref="StoreUnavailableException">The store cannot be read.</exception>
    public ValueTask<FolderView?> RefreshAsync(ModSeq atLeast) =>
        CommandWaits.TimeAsync(WaitKind.Database, GetAsync(atLeast, asksStore: false));

    /// <summary>
    /// Returns a view that includes every write acknowledged by any node before this call (invariant I11), or null if
    /// the folder is gone. In a cluster, this always costs a query.
    /// </summary>
    /// <exception cref="StoreUnavailableException">The store cannot be read.</exception>
    internal ValueTask<FolderView?> SynchronizeAsync(ModSeq atLeast = default) =>
        CommandWaits.TimeAsync(WaitKind.Database, GetAsync(atLeast, asksStore: !_folders.AreExact));

    /// <summary>
    /// Marks the view as stale because notifications may have been missed. The next use reads the store.
    /// </summary>
    internal void Doubt()
    {
        Interlocked.Increment(ref _version);
        Changed?.Invoke();
    }

    /// <summary>Takes a view that was read elsewhere as the base of the next read, if it is newer.</summary>
    internal void Offer(FolderView view)
    {
        lock (_gate)
        {
            var isNewer = _view is null || view.HighestModSeq.Value > _view.HighestModSeq.Value;
            if (!_isReading && isNewer)
            {
                _view = view;

                // No version is 0, so the next use reads the changes since this view.
                _readVersion = 0;
            }
        }
    }

    /// <summary>Returns the view in memory if it is current, and otherwise joins or starts a read.</summary>
    /// <param name="asksStore">Reads the store even if no change was notified.</param>
    private ValueTask<FolderView?> GetAsync(ModSeq atLeast, bool asksStore)
    {
        Task<FolderView?> read;
        lock (_gate)
        {
            NoteCommitted(atLeast);
            if (!asksStore && _view is not null && _folders.IsNotifiedOf(_mailbox))
            {
                if (_readVersion == Version)
                {
                    return new(_view);
                }

                // One notification wakes all sessions in IDLE. The first starts a read, which serves the others too.
                if (_currentRead is { } current && current.Version == Version)
                {
                    return new(current.Task);
                }
            }

            // A read in progress may have started before the change, so only the next one counts.
            _nextRead ??= new();
            read = _nextRead.Task;
            if (_isReading)
            {
                return new(read);
            }

            _isReading = true;
        }

        _ = ReadWhileRequestedAsync();
        return new(read);
    }

    /// <summary>Runs one read at a time, so that a view is never replaced by an older one.</summary>
    private async Task ReadWhileRequestedAsync()
    {
        var isRequested = true;
        while (isRequested)
        {
            TaskCompletionSource<FolderView?> waiting;
            lock (_gate)
            {
                waiting = _nextRead!;
                _nextRead = null;
                _currentRead = (waiting.Task, Version);
            }

            var read = ReadAsync();

            // WhenAny does not throw: a failure goes to those who wait for the read.
            await Task.WhenAny(read);
            lock (_gate)
            {
                _currentRead = null;
                isRequested = _nextRead is not null;
                _isReading = isRequested;
            }

            if (!read.IsCompletedSuccessfully)
            {
                _ = RetryLaterAsync();
            }

            waiting.SetFromTask(read);
        }
    }

    private async Task<FolderView?> ReadAsync()
    {
        var view = _view;
        var version = Version;

        // Without a notification the folder is usually unchanged, and one cheap query confirms that.
        var isCurrent = false;
        if (view is not null && version == _readVersion)
        {
            isCurrent = await _store.IsCurrentAsync(_mailbox, view, CancellationToken.None);
        }

        if (view is not null && !isCurrent)
        {
            var delta = await _store.ReadChangesAsync(_mailbox, view, CancellationToken.None);
            view = delta is null ? null : view.With(delta);
        }

        // Without a view, or without the changes since it, the whole folder is read.
        view ??= await _store.LoadAsync(_mailbox, _folder, CancellationToken.None);
        lock (_gate)
        {
            _view = view;
            _readVersion = version;
            _retryDelay = RetryDelayMin;
        }

        return view;
    }

    /// <summary>
    /// Wakes the sessions again after a failed read, because sessions in IDLE read only when they are woken.
    /// </summary>
    private async Task RetryLaterAsync()
    {
        TimeSpan delay;
        lock (_gate)
        {
            if (_isRetryPending)
            {
                return;
            }

            _isRetryPending = true;
            delay = _retryDelay;
            _retryDelay = delay * 2 < RetryDelayMax ? delay * 2 : RetryDelayMax;
        }

        await Task.Delay(delay, _folders.Time);
        lock (_gate)
        {
            _isRetryPending = false;
        }

        Doubt();
    }

    private void OnNotified(ModSeq modSeq)
    {
        if (modSeq == MailboxNotifications.Committed)
        {
            // This early notice of a commit has no MODSEQ yet, and only marks the view as stale. A second notification
            // with the MODSEQ follows, and wakes the sessions.
            Interlocked.Increment(ref _version);
            return;
        }

        lock (_gate)
        {
            NoteCommitted(modSeq);
        }

        Changed?.Invoke();
    }

    /// <summary>Marks the view as stale if this MODSEQ is new to the node. The caller holds the lock.</summary>
    private void NoteCommitted(ModSeq committed)
    {
        if (committed.Value > _highestNotified)
        {
            _highestNotified = committed.Value;
            Interlocked.Increment(ref _version);
        }
    }
}
