using MailCluster.Actors.Limits;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using Xunit;
using static MailCluster.Actors.Tests.Limits.LimitsRun;

namespace MailCluster.Actors.Tests.Limits.Cluster;

/// <summary>Tests the work and the memory that periodic permit reports cost their receiver.</summary>
public sealed class PermitReportTests
{
    private static readonly ShardId Shard = SourceLimits.ShardOf(Source);

    private static IEnumerable<SourceKey> Sources => Enumerable.Range(0, int.MaxValue)
        .Select(number => new SourceKey(true, (ulong)number)).Where(source => SourceLimits.ShardOf(source) == Shard);

    [Fact]
    public void A_round_of_reports_costs_the_same_for_each_source_however_many_nodes_and_parts_there_are()
    {
        const int Count = 3000;
        using var cluster = new LimitsCluster(1, [Shard]);
        var holder = cluster.All[2];
        cluster.Scheduler.Run(async () =>
        {
            foreach (var source in Sources.Take(Count))
            {
                Assert.Equal(
                    Admission.Admitted, await holder.Limits.AdmitAsync(Gateway, source, ++holder.Connections, 1));
            }
        });

        var before = cluster.Owner.Turns;
        cluster.Scheduler.Advance(new SourceLimitOptions().ReportInterval);

        // An entity may be told both directly and through its shard, which takes three turns.
        Assert.InRange(cluster.Owner.Turns - before, Count, Count * 4);
        Assert.Equal(Count, cluster.Owner.Known);
    }

    [Fact]
    public void Reports_that_never_become_complete_do_not_pile_up()
    {
        var node = new NodePeer(new NodeId(2), new Incarnation(1));
        var reports = new ShardReports(new(Shard, 1), since: 0, [node], new LimitKey.Comparer(0));
        var version = 0;
        foreach (var source in Sources.Take(10).Select(LimitKey.Of))
        {
            reports.Apply(node, ++version, parts: 2, [new(source, Gateway, version, IsPending: false)]);
            Assert.Equal([source], reports.Untaken(SourceState.AllHolders));
        }

        Assert.Equal([node], reports.Missing());
    }
}
