using MailCluster.Actors.Accounts;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;

namespace MailCluster.Actors.Mailboxes.Access;

/// <summary>The services that every <see cref="MailboxAccess"/> of a node uses.</summary>
internal sealed record AccessDependencies(
    OpenFolders Folders, MailboxQuotas Quotas, IMailStore Store, AccountDirectory Directory, IShareStore Shares,
    ISharedFolderStore SharedFolders, IAnnotationStore Annotations, JunkOptions Junk, TimeProvider Time)
{
    public RecentMarks Recent { get; } = new(Time);
}
