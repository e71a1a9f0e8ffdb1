using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Cluster;

/// <summary>What all of a node's part in the cluster stands on.</summary>
internal sealed record MemberParts(
    IClusterStore Store, MembershipOptions Options, TimeProvider Time, ClusterMetrics Metrics, ILogger Log)
{
    /// <summary>Time limit for one call of the store.</summary>
    public CancellationTokenSource Patience() => new(Options.CallPatience, Time);
}
