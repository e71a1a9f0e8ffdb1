using System.Runtime.CompilerServices;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Shards;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Limits;

public sealed partial class SourceLimits
{
    [Obsolete(Superseded.AsksParameter)]
    [OverloadResolutionPriority(-1)]
    public SourceLimits(
        ShardActors shards, SourceLimitOptions options, LimitsMetrics metrics, ILoggerFactory log,
        ShardAsks? asks = null)
        : this(shards, options, metrics, log) => _ = asks;
}
