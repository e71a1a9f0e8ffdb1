using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Admin.Access.Recovery;
using MailCluster.Admin.Migration.MailUploads;
using MailCluster.Admin.Migration.OldMail;
using MailCluster.Intake;
using MailCluster.Storage.Stores.Migration;

namespace MailCluster.Import.OldMail;

/// <summary>The services of a node that an import of old mail uses.</summary>
internal sealed record OldMailDependencies(
    OldMailOptions Options, OldMailStore Store, OldServers Servers, MailboxOwners Owners, MailboxQuotas Quotas,
    OpenFolders Folders, ImportMarkStore Marks, MessageUpload Upload, IResourceShortage Resources,
    TenantNotices Notices, OldMailMetrics Metrics, TimeProvider Time);
