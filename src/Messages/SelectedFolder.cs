using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Shared;
using MailCluster.Shared.Imap;

namespace MailCluster.Frontend.Imap;

/// <summary>One session's hold on a folder: it hears of changes, and takes new messages as its recent ones.</summary>
internal sealed class SelectedFolder
{
    private readonly OpenFolders _folders;
    private readonly RecentMarks _marks;
    private readonly MailboxId _mailbox;
    private readonly OpenFolder _folder;
    private readonly bool _isReadOnly;
    private volatile Action? _wake;
    private volatile bool _hasChanged;
    private Uid _uidNext;

    public SelectedFolder(OpenFolders folders, RecentMarks marks, MailboxId mailbox, ImapEffect.OpenFolder open)
    {
        (_folders, _marks, _mailbox, _isReadOnly) = (folders, marks, mailbox, open.IsReadOnly);
        _folder = folders.Open(mailbox, open.Folder);
        _folder.Changed += OnChanged;
    }

    /// <summary>The mailbox has changed since the last <see cref="RefreshAsync"/>.</summary>
    public bool HasChanged => _hasChanged;

    /// <param name="wake">Called at each change, on any thread; null: nobody waits.</param>
    public void Watch(Action? wake) => _wake = wake;

    public async ValueTask<OpenedFolder?> RefreshAsync(ModSeq atLeast)
    {
        _hasChanged = false;
        var view = await _folder.RefreshAsync(atLeast).ConfigureAwait(false);
        if (view is null || view.UidNext == _uidNext)
        {
            return new(view, _folders.AreExact);
        }

        _uidNext = view.UidNext;
        return new(view, _folders.AreExact, _marks.Take(_mailbox, view, _isReadOnly));
    }

    public void Close()
    {
        _folder.Changed -= OnChanged;
        _folders.Close(_folder);
    }

    private void OnChanged()
    {
        _hasChanged = true;
        _wake?.Invoke();
    }
}
