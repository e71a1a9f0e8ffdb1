using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Sharing;

/// <summary>A folder of another user, under its owner's name, and whether the reader is subscribed to it.</summary>
internal sealed record SharedFolder(MailboxId Owner, FolderRow Folder, bool IsSubscribed);

/// <summary>Reads the folders that grants name, and keeps what belongs to them.</summary>
/// <remarks>The methods throw <see cref="Storage.StoreUnavailableException"/>.</remarks>
internal interface ISharedFolderStore
{
    /// <summary>
    /// Returns the folders that the shares cover, up to a limit. The caller decides which of them are visible.
    /// </summary>
    ValueTask<ImmutableArray<SharedFolder>> ListAsync(
        AccountId reader, IReadOnlyList<ReceivedShare> shares, bool withCounts);

    /// <summary>Returns the reader's rights on a folder under its present name. Null if there are none.</summary>
    ValueTask<ReceivedShare?> FindReceivedAsync(AccountId reader, MailboxId owner, FolderId folder);

    ValueTask SubscribeAsync(AccountId reader, MailboxId owner, FolderId folder, bool isSubscribed);

    /// <summary>Gives new folders the grants of their parents (RFC 4314 §4). Parents must come first.</summary>
    ValueTask InheritAsync(MailboxId owner, IReadOnlyList<string> folders);
}
