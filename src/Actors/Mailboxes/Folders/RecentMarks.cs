using MailCluster.Actors.Accounts;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Mailboxes.Folders;

/// <summary>
/// Up to which UID the sessions of this node have been shown each folder, so that a message is \Recent in only one of
/// them (RFC 3501 §2.3.2). The store learns it at SELECT only: a commit for each new message would cost too much.
/// </summary>
internal sealed class RecentMarks(TimeProvider time)
{
    /// <summary>The latest messages of a folder that is forgotten are recent once more.</summary>
    private const int FoldersMost = 16 * 1024;

    private readonly Lock _gate = new();
    private readonly BoundedCache<(MailboxId, FolderId, UidValidity), Uid> _marks =
        new(FoldersMost, TimeSpan.FromDays(1), time);

    /// <summary>The first UID that no session has been shown before this one is shown the view.</summary>
    /// <param name="isReadOnly">The messages stay recent for others (RFC 3501 §6.3.2).</param>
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

    /// <summary>The store's counts, with no more recent messages than have come since the mark.</summary>
    public FolderCounts Correct(MailboxId mailbox, FolderRow folder, FolderCounts counts) =>
        counts.Recent > 0 && _marks.TryGet((mailbox, folder.Id, folder.UidValidity), out var mark)
            ? counts with { Recent = (int)Math.Clamp((long)folder.UidNext.Value - mark.Value, 0, counts.Recent) }
            : counts;

    public MailboxFolders Correct(MailboxId mailbox, MailboxFolders all) => all with
    {
        Folders = [.. all.Folders.Select(folder => folder with { Counts = Correct(mailbox, folder, folder.Counts!) })],
    };
}
