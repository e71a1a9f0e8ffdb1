using MailCluster.Actors.Cluster;
using MailCluster.Actors.Storage;

namespace MailCluster.Actors.Mailboxes.Folders;

public sealed partial class OpenFolders
{
    [Obsolete(Superseded.AsksParameter)]
    public OpenFolders(IFolderStore store, MailboxRegion region, ShardAsks? asks)
        : this(store, region) => _ = asks;
}
