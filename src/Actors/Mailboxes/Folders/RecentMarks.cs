using MailCluster.Actors.Runtime;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Mailboxes.Folders;

/// <summary>
/// Tracks the highest UID of each folder that sessions on this node have seen, so that a message is \Recent in only one
/// session (RFC 3501 §2.3.2). The store is updated only at SELECT, because a commit for each new message would cost too
/// much.
/// </summary>
internal sealed class RecentMarks(TimeProvider time)
{
    /// <summary>
    /// The maximum number of folders tracked. If a folder is evicted, its latest messages become \Recent again.
    /// </summary>
    private const int FoldersMax = 16 * 1024;

    private readonly Lock _gate = new();
    private readonly BoundedCache<(MailboxId, FolderId, UidValidity), Uid> _marks =
        new(FoldersMax, TimeSpan.FromDays(1), time);

    /// <summary>
    /// Returns the first UID that no session has seen yet, and marks the view's messages as seen by a session.
    /// </summary>
    /// <param name="isReadOnly">If true, the messages stay \Recent for other sessions (RFC 3501 §6.3.2).</param>
    public Uid Take(MailboxId mailbox, FolderView view, bool isReadOnly)
    {
        var key = (mailbox, view.Folder, view.UidValidity);
        lock (_gate)
        {
            var mark = _marks.TryGet(key, out var known) ? known : default;
            if (!isReadOnly && view.UidNext.Value > mark.Value)
            {
                _marks.Set(key, view.UidNext);
            }

            return mark;
        }
    }

    /// <summary>Limits the store's RECENT count to the number of UIDs assigned since the mark.</summary>
    public FolderCounts Correct(MailboxId mailbox, FolderRow folder, FolderCounts counts) =>
        counts.Recent > 0 && _marks.TryGet((mailbox, folder.Id, folder.UidValidity), out var mark)
            ? counts with { Recent = (int)Math.Clamp((long)folder.UidNext.Value - mark.Value, 0, counts.Recent) }
            : counts;

    public MailboxFolders Correct(MailboxId mailbox, MailboxFolders all) => all with
    {
        Folders = [.. all.Folders.Select(folder => folder with { Counts = Correct(mailbox, folder, folder.Counts!) })],
    };
}
