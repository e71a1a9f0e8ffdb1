using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Mailboxes.Folders;

/// <summary>
/// A folder that sessions of this node have selected: one view for all of them, brought up to date by what the store
/// has since its MODSEQ. So a move or the death of its home costs nobody anything.
/// </summary>
public sealed class OpenFolder
{
    private readonly Lock _gate = new();
    private readonly OpenFolders _folders;
    private readonly IFolderStore _store;
    private readonly MailboxId _mailbox;
    private readonly FolderId _folder;
    private FolderView? _view;
    private Task<FolderView?> _reading = Task.FromResult<FolderView?>(null);
    private Task<FolderView?>? _next;

    // MODSEQs of the mailbox: up to where it has changed as far as was heard, and up to where it was read.
    private long _told = 1;
    private long _known;

    /// <param name="view">The view from when it was open before; null: it has to be read whole.</param>
    internal OpenFolder(
        OpenFolders folders, IFolderStore store, MailboxId mailbox, FolderId folder, FolderView? view)
    {
        (_folders, _store, _mailbox, _folder, _view) = (folders, store, mailbox, folder, view);
        Told = OnTold;
    }

    /// <summary>The mailbox has changed; whoever waits for that looks at the folder. On any thread, at once.</summary>
    public event Action? Changed;

    internal MailboxId Mailbox => _mailbox;

    internal FolderId Folder => _folder;

    /// <summary>As it was read last; null: it was not, or it is gone.</summary>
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

    /// <summary>Callback for the mailbox's new MODSEQ after a change, on this node or another.</summary>
    internal Action<ModSeq> Told { get; }

    internal int Sessions { get; set; }

    /// <summary>Epoch of the mailbox's home when it was looked at last.</summary>
    internal long Epoch { get; set; }

    /// <summary>As it is now, with the change of that MODSEQ. Null: the folder is gone.</summary>
    /// <exception cref="StoreUnavailableException">The store cannot be read.</exception>
    public ValueTask<FolderView?> RefreshAsync(ModSeq atLeast)
    {
        lock (_gate)
        {
            _told = Math.Max(_told, atLeast.Value);
            if (_view is not null && _known >= _told && _folders.HearsOf(_mailbox))
            {
                return new(_view);
            }

            // A read that is under way may have begun before the change: then the next one counts.
            if (_reading.IsCompleted)
            {
                return new(_reading = ReadAsync());
            }

            return new(_next ??= ReadNextAsync(_reading));
        }
    }

    private async Task<FolderView?> ReadNextAsync(Task<FolderView?> before)
    {
        await before.ContinueWith(
            static _ => { }, CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Default);
        lock (_gate)
        {
            (_reading, _next) = (_next!, null);
        }

        return await ReadAsync();
    }

    private async Task<FolderView?> ReadAsync()
    {
        var (view, told) = (_view, Volatile.Read(ref _told));
        var delta = view is null
            ? null : await _store.ReadChangesAsync(_mailbox, view, CancellationToken.None);
        var read = delta is null ? await _store.LoadAsync(_mailbox, _folder, CancellationToken.None)
            : view!.With(delta);
        lock (_gate)
        {
            (_view, _known) = (read, told);
        }

        return read;
    }

    /// <summary>Changes may have been missed: the store is asked before the view is believed again.</summary>
    internal void Doubt()
    {
        lock (_gate)
        {
            _known = 0;
        }

        Changed?.Invoke();
    }

    private void OnTold(ModSeq modSeq)
    {
        lock (_gate)
        {
            _told = Math.Max(_told, modSeq.Value);
        }

        Changed?.Invoke();
    }
}
