using MailCluster.Shared;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Storage;

/// <summary>Stores the entries of IMAP METADATA. A folder of null stands for the user's server entries.</summary>
/// <remarks>The methods throw <see cref="StoreUnavailableException"/>.</remarks>
internal interface IAnnotationStore
{
    ValueTask<Annotation[]?> ReadAsync(MailboxId mailbox, FolderRow? folder);

    /// <returns>Done, LimitReached, or Conflict if the folder no longer exists.</returns>
    ValueTask<MailboxChanged?> WriteAsync(MailboxId mailbox, FolderRow? folder, Annotation[] entries);
}
