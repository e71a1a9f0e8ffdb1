using MailCluster.Actors.Jobs;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Sending;
using MailCluster.Admin.Outbound.Pools;
using MailCluster.Cluster;
using MailCluster.Frontend.Edge;
using MailCluster.Storage.Postgres.Cluster;

namespace MailCluster.Frontend;

/// <summary>Keeps this node's <see cref="NodeReport"/> up to date.</summary>
internal sealed class NodeReporter(
    ClusterNode cluster, SessionRebalancer sessions, SendingPolicy policy, LocalAddresses local,
    OutboundOptions outbound)
{
    private static readonly TimeSpan IntervalMax = TimeSpan.FromSeconds(10);

    private readonly SourceAddressAnswerer _addresses = new(local, outbound);

    /// <param name="rebalancing">Each round needs new counts. A node that does not rebalance still reports.</param>
    public Job CreateJob(TimeSpan rebalancing)
    {
        var interval = rebalancing > TimeSpan.Zero && rebalancing < IntervalMax ? rebalancing : IntervalMax;
        return new("node-report", JobScope.Node, interval, (_, stop) => RunAsync(stop));
    }

    private async Task<JobStep> RunAsync(CancellationToken cancellationToken)
    {
        var report = new NodeReport(sessions.CountSessions(), SourceAddresses: "", PoolsDigest: null);
        if (outbound.IsOn)
        {
            var (all, digest) = PoolNodes.AddressesOf(await policy.GetAsync(default));
            report = report with { SourceAddresses = _addresses.Answer(string.Join(' ', all)), PoolsDigest = digest };
        }

        await cluster.Mail.Reports.WriteAsync(report, cancellationToken);
        return JobStep.Done;
    }
}
