using MailCluster.Actors.Runtime;
using MailCluster.Shared.Cluster;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Actors.Tests.Cluster;

/// <summary>Counts the periodic work of a cluster in which nothing changes.</summary>
public sealed class StableClusterTests
{
    private static readonly NodeRow Node =
        new(new(1), "one", new(1), "", NodeState.Up, TimeSpan.FromSeconds(12), "1", 5);

    private static readonly ClusterTable Table = new("c", 1, [Node], [new(new(0, 0), Node.Peer, 1)]);

    [Fact]
    public void Each_kind_of_change_ends_stability_until_the_delay_has_passed_again()
    {
        ClusterTable[] changes =
        [
            Table with { Version = 2 },
            Table with { Shards = [new(new(0, 0), null, 1)] },
            Table with { Nodes = [Node with { State = NodeState.Joining }] },
            Table with { Nodes = [Node with { State = NodeState.Draining }] },
            Table with { Nodes = [Node with { Unreached = [new(2)] }] },
            Table with { Nodes = [Node with { LeaseLeft = TimeSpan.FromSeconds(2.5) }] },
        ];
        var (stability, now) = (new ClusterStability(), TimeSpan.Zero);
        foreach (var changed in changes)
        {
            Assert.False(stability.Observe(Table, now));
            Assert.True(stability.Observe(Table, now += ClusterStability.Delay));
            Assert.False(stability.Observe(changed, now));
        }
    }

    [Fact]
    public void A_throttled_timer_runs_once_per_interval_and_resumes_at_once()
    {
        var (scheduler, interval, runs) = (new SeededScheduler(1), TimeSpan.FromMilliseconds(100), 0);
        using var throttle = new TimerThrottle(scheduler.Time, TimeSpan.FromSeconds(2)) { IsOn = true };
        using var stop = new CancellationTokenSource();
        AlignedTimer.Start(scheduler.Time, throttle, interval, interval, () => false, () => runs++, stop.Token);
        RunsIn(2.55);
        Assert.Equal(10, RunsIn(20));

        throttle.IsOn = false;
        Assert.Equal(1, RunsIn(0.001));
        Assert.Equal(200, RunsIn(20));

        throttle.IsOn = true;
        RunsIn(1);
        stop.Cancel();
        Assert.Equal(0, RunsIn(20));

        int RunsIn(double seconds)
        {
            runs = 0;
            scheduler.Advance(TimeSpan.FromSeconds(seconds));
            return runs;
        }
    }

    [Theory]
    [InlineData(true, 2)]
    [InlineData(false, 30)]
    public void A_thinned_action_is_skipped_only_while_the_throttle_is_on(bool isOn, int expected)
    {
        using var throttle = new TimerThrottle(new SeededScheduler(1).Time, TimeSpan.FromSeconds(2)) { IsOn = isOn };
        var runs = 0;
        var thinned = throttle.Thin(() => runs++);
        for (var tick = 0; tick < 30; tick++)
        {
            thinned();
        }

        Assert.Equal(expected, runs);
    }

    [Fact]
    public void A_stable_cluster_polls_seldom_and_still_takes_over_within_the_lease_and_a_short_poll()
    {
        using var run = new MembershipRun(1) { Options = new() };
        run.StartAll(3);
        run.Advance(16);
        var before = run.Nodes[0].Store.Calls;
        run.Advance(12);

        // Six reads and four renewals.
        Assert.InRange(run.Nodes[0].Store.Calls - before, 9, 11);

        run.Forget();
        run.Nodes[0].Kill();
        run.Until(run.IsBalanced, TimeSpan.FromSeconds(30));
        Assert.InRange(run.Homeless, TimeSpan.FromSeconds(12), run.Options.LeaseDuration + run.Options.PollEvery);
    }
}
