using MailCluster.Actors.Cluster;

namespace MailCluster.Actors.Mailboxes;

public sealed partial class Maildrops
{
    [Obsolete(Superseded.AsksParameter)]
    public Maildrops(MailboxRegion region, ShardAsks asks, MaildropLinkOptions options, MaildropMetrics metrics)
        : this(region, options, metrics) => _ = asks;
}
