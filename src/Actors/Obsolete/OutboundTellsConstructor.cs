using System.Runtime.CompilerServices;
using MailCluster.Actors.Cluster;

namespace MailCluster.Actors.Outbound;

public sealed partial class OutboundTells
{
    [Obsolete(Superseded.AsksParameter)]
    [OverloadResolutionPriority(-1)]
    public OutboundTells(ShardAsks? asks)
        : this() => _ = asks;
}
