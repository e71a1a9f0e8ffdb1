using MailCluster.Shared;

namespace MailCluster.Actors.Storage;

/// <summary>A <see cref="StoreOperation"/> that changes what <see cref="IFolderStore"/> shows of a mailbox.</summary>
public interface IFolderWrite
{
    MailboxId Mailbox { get; }
}
