using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Storage;

/// <summary>Folders as committed, for readers on any node. Their changes go through the home of the mailbox.</summary>
/// <exception cref="StoreUnavailableException">From every task: the store cannot be read.</exception>
public interface IFolderStore
{
    /// <summary>Null: there is no such mailbox.</summary>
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

    /// <summary>All zero for a folder that is not there.</summary>
    ValueTask<FolderCounts> CountAsync(MailboxId mailbox, FolderId folder, CancellationToken cancellationToken);

    /// <summary>Null: there is no such folder.</summary>
    ValueTask<FolderView?> LoadAsync(MailboxId mailbox, FolderId folder, CancellationToken cancellationToken);

    /// <summary>UIDs of messages that have gone since; null: that is not known any more.</summary>
    ValueTask<ImmutableArray<Uid>?> FindRemovedAsync(
        MailboxId mailbox, FolderId folder, ModSeq since, CancellationToken cancellationToken);

    /// <summary>Null: it cannot be told any more what was removed, or the folder is gone: load it anew.</summary>
    ValueTask<FolderDelta?> ReadChangesAsync(
        MailboxId mailbox, FolderView since, CancellationToken cancellationToken);

    /// <summary>Returns true only if the folder has not changed since the view was read.</summary>
    ValueTask<bool> IsCurrentAsync(MailboxId mailbox, FolderView view, CancellationToken cancellationToken) =>
        new(false);
}
