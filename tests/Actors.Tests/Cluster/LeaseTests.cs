using MailCluster.Shared.Cluster;
using Xunit;

namespace MailCluster.Actors.Tests.Cluster;

/// <summary>Tests late renewals, and nodes whose leases differ, in virtual time.</summary>
public sealed class LeaseTests
{
    private const int CutOffId = 3028;

    [Theory]
    [InlineData(2.5, 0.7)]
    [InlineData(15, 5)]
    public void Slow_renewals_keep_the_lease(double lease, double commit)
    {
        using var run = Start(lease, lease);
        run.Database.CommitTime = () => TimeSpan.FromSeconds(commit);
        run.Advance(lease * 2);
        Assert.Equal(TimeSpan.Zero, run.Homeless);
    }

    [Fact]
    public void A_late_renewal_counts_from_its_request()
    {
        using var run = Start(2.5);
        var member = run.Nodes[0].Members;
        run.Database.CommitTime = static () => TimeSpan.FromSeconds(1.5);
        run.Until(() => member.LeaseLeft < TimeSpan.Zero, TimeSpan.FromSeconds(3));
        run.Until(() => member.LeaseLeft > TimeSpan.Zero, TimeSpan.FromSeconds(3));
        Assert.InRange(member.LeaseLeft!.Value.TotalSeconds, 0.59, 0.6);
    }

    [Fact]
    public void A_renewal_that_is_never_answered_is_repeated_in_time()
    {
        using var run = Start(15);
        run.Database.LostAnswers = 1;
        run.Advance(3.1);
        run.Database.LostAnswers = 0;
        run.Advance(15);
        Assert.False(run.Nodes[0].Members.HasLeaseLapsed);
    }

    [Theory]
    [InlineData(2.5, 15)]
    [InlineData(15, 2.5)]
    public void The_younger_of_two_partitioned_nodes_leaves_whatever_their_leases(double older, double younger)
    {
        using var run = Start(older, younger);
        run.Nodes[1].Silent = [run.Nodes[0].Members.Owners.Self];
        run.Advance(9);
        Assert.Equal([false, true], run.Nodes.Select(HasLeft));
    }

    [Fact]
    public void A_node_with_a_short_lease_stays_and_waits_for_the_long_lease_of_a_dead_node()
    {
        using var run = Start(15, 2.5);
        run.Nodes[1].Silent = [run.Nodes[0].Members.Owners.Self];
        run.Nodes[0].Kill();
        run.Until(run.IsBalanced, TimeSpan.FromSeconds(16));
        Assert.InRange(run.Homeless.TotalSeconds, 12, 16);
        Assert.False(HasLeft(run.Nodes[1]));
    }

    [Fact]
    public void After_an_outage_a_node_has_its_own_lease_period_to_renew()
    {
        using var run = Start(15, 2.5);
        run.Database.IsUnavailable = run.Nodes[0].Store.IsCutOff = true;
        run.Advance(16);
        run.Database.IsUnavailable = false;
        run.Advance(14);
        Assert.All(run.Database.Read().Nodes, node => Assert.Equal(NodeState.Up, node.State));
    }

    [Fact]
    public void A_node_that_restarts_with_a_shorter_lease_waits_for_its_previous_one()
    {
        using var run = Start(15);
        run.Nodes[0].Kill();
        run.Options = new() { LeaseDuration = TimeSpan.FromSeconds(2.5) };
        run.Scheduler.Run(new MemberNode(run, run.Nodes[0].Name, default).JoinAsync);
        Assert.InRange(run.Scheduler.Time.Now.TotalSeconds, 15, 16);
    }

    private static bool HasLeft(MemberNode node) => node.Log.Lines.Any(line => line.Id == CutOffId);

    private static MembershipRun Start(params double[] leases)
    {
        var run = new MembershipRun(1, shards: 16);
        run.Database.Timeout = TimeSpan.FromSeconds(12);
        foreach (var lease in leases)
        {
            run.Options = new() { LeaseDuration = TimeSpan.FromSeconds(lease) };
            run.Start($"n{run.Nodes.Count + 1}");
            run.Until(run.IsBalanced, TimeSpan.FromSeconds(1));
        }

        run.Forget();
        return run;
    }
}
