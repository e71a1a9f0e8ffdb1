using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Simulation.Store;

/// <summary>Reads inboxes over a node's connections to the database, with their delays and failures.</summary>
internal sealed class NodeFolderStore(NodeStore connections, MailRows rows) : IFolderStore
{
    public ValueTask<FolderView?> LoadAsync(MailboxId mailbox, FolderId folder, CancellationToken cancellationToken) =>
        connections.ReadAsync<FolderView?>(() => rows.Inbox(mailbox));

    public ValueTask<bool> IsCurrentAsync(MailboxId mailbox, FolderView view, CancellationToken cancellationToken) =>
        connections.ReadAsync(() => rows.Inbox(mailbox).HighestModSeq == view.HighestModSeq);

    public ValueTask<FolderDelta?> ReadChangesAsync(
        MailboxId mailbox, FolderView since, CancellationToken cancellationToken) =>
        connections.ReadAsync<FolderDelta?>(() =>
        {
            var now = rows.Inbox(mailbox);
            return new(
                now.HighestModSeq, now.UidNext, now.Keywords,
                [.. now.ChangedSince(since.HighestModSeq).Select(place => now[place])],
                [.. since.Messages().Select(message => message.Uid).Where(uid => now.IndexOf(uid) < 0)]);
        });

    public ValueTask<MailboxFolders?> ListAsync(
        MailboxId mailbox, bool withCounts, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public ValueTask<FolderCounts> CountAsync(
        MailboxId mailbox, FolderId folder, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public ValueTask<ImmutableArray<Uid>?> FindRemovedAsync(
        MailboxId mailbox, FolderId folder, ModSeq since, CancellationToken cancellationToken) =>
        throw new NotSupportedException();
}
