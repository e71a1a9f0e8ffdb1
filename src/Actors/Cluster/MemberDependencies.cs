using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Cluster;

/// <summary>The dependencies that the classes of cluster membership share.</summary>
internal sealed record MemberDependencies(
    IClusterStore Store, MembershipOptions Options, TimeProvider Time, ClusterMetrics Metrics, ILogger Log)
{
    /// <summary>Time limit for one call of the store.</summary>
    public CancellationTokenSource Timeout() => new(Options.CallTimeout, Time);
}
