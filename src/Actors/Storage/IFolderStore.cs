using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Storage;

/// <summary>
/// Reads the committed state of folders, from any node. Changes go through the node that owns the mailbox.
/// </summary>
/// <exception cref="StoreUnavailableException">Thrown by any method if the store cannot be read.</exception>
public interface IFolderStore
{
    /// <summary>Lists the folders of a mailbox. Returns null if the mailbox does not exist.</summary>
    /// <param name="withCounts">Fills in <see cref="FolderRow.Counts"/>.</param>
    ValueTask<MailboxFolders?> ListAsync(MailboxId mailbox, bool withCounts, CancellationToken cancellationToken);

    /// <summary>
    /// Like <see cref="ListAsync"/>, at a cost that does not grow with the number of folders. The result has at least
    /// the named folder if it exists, one of the folders below it, and its subscription. Rows may have their counts.
    /// </summary>
    /// <param name="name">Normalized by <see cref="FolderName.Normalize"/>.</param>
    internal ValueTask<MailboxFolders?> FindAsync(
        MailboxId mailbox, string name, CancellationToken cancellationToken) =>
        ListAsync(mailbox, withCounts: false, cancellationToken);

    /// <summary>Finds a folder by name, and returns its current view too if that needs no other round trip.</summary>
    /// <param name="known">An earlier view of what is probably this folder. Only the changes are read then.</param>
    async ValueTask<(MailboxFolders? Folders, FolderView? View)> FindWithViewAsync(
        MailboxId mailbox, string name, FolderView? known) =>
        (await FindAsync(mailbox, name, CancellationToken.None), null);

    /// <summary>Returns a folder's counts, which are all zero if it does not exist.</summary>
    ValueTask<FolderCounts> CountAsync(MailboxId mailbox, FolderId folder, CancellationToken cancellationToken);

    /// <summary>Loads a view of the folder. Returns null if the folder does not exist.</summary>
    ValueTask<FolderView?> LoadAsync(MailboxId mailbox, FolderId folder, CancellationToken cancellationToken);

    /// <summary>
    /// Returns the UIDs of the messages removed since the given MODSEQ, or null if the history no longer goes back that
    /// far.
    /// </summary>
    ValueTask<ImmutableArray<Uid>?> FindRemovedAsync(
        MailboxId mailbox, FolderId folder, ModSeq since, CancellationToken cancellationToken);

    /// <summary>
    /// Returns the changes since the view was read. Returns null if the removals are no longer known or the folder is
    /// gone; the caller must then reload the folder.
    /// </summary>
    ValueTask<FolderDelta?> ReadChangesAsync(
        MailboxId mailbox, FolderView since, CancellationToken cancellationToken);

    /// <summary>Returns true only if the folder has not changed since the view was read.</summary>
    ValueTask<bool> IsCurrentAsync(MailboxId mailbox, FolderView view, CancellationToken cancellationToken) =>
        new(false);
}
