using MailCluster.Actors.Cluster;
using MailCluster.Shared.Cluster;
using Xunit;

namespace MailCluster.Actors.Tests.Cluster;

/// <summary>Tests how nodes join, leave and fail, in virtual time.</summary>
public sealed class MembershipTests
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(20);

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, SeedCount.Of(20))];

    [Theory, MemberData(nameof(Seeds))]
    public void Three_nodes_join_and_share_all_shards(int seed)
    {
        using var run = new MembershipRun(seed);
        run.StartAll(3);
        Assert.Equal([16, 8, 8], run.Nodes.Select(run.Count).OrderDescending());
        Assert.All(run.Nodes, node => Assert.Equal(run.Count(node), run.Database.Read().Shards.Count(
            shard => shard.Owner == node.Members.Owners.Self)));
        Assert.All(run.Nodes, node => Assert.Equal(2, node.Expected.Length));
        Assert.All(
            run.Database.Read().Nodes, node => Assert.Equal((NodeState.Up, "1.2.3"), (node.State, node.Version)));
    }

    [Theory, MemberData(nameof(Seeds))]
    public void A_node_that_joins_makes_no_shard_unavailable_for_longer_than_100_ms(int seed)
    {
        using var run = new MembershipRun(seed);
        run.StartAll(2);
        run.Start("n3");
        run.Until(run.IsBalanced, s_timeout);
        Assert.InRange(run.Homeless, TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(100));
        Assert.Equal(8, run.Nodes[2].Moves);
    }

    [Theory, MemberData(nameof(Seeds))]
    public void A_report_that_comes_late_does_not_keep_a_node_out(int seed)
    {
        using var run = new MembershipRun(seed);
        run.StartAll(2);
        var (first, second) = (run.Nodes[0].Members.Owners.Self, run.Nodes[1].Members.Owners.Self);

        // A stale report arrives after the first node has already reported that all nodes are reachable.
        run.Begin(() => run.Nodes[0].Store.ReportAsync(first, [second.Id], CancellationToken.None));
        run.Advance(5);

        Assert.All(run.Database.Read().Nodes, node => Assert.Empty(node.Unreached));
        Assert.Equal(second, run.Nodes[1].Members.Owners.Self);
        Assert.True(run.IsBalanced());
    }

    [Theory, MemberData(nameof(Seeds))]
    public void A_killed_nodes_shards_are_served_again_within_the_lease_and_a_poll(int seed)
    {
        using var run = new MembershipRun(seed);
        run.StartAll(3);
        run.Advance(3 + (seed / 10.0));
        run.Forget();
        run.Nodes[seed % 3].Kill();
        run.Until(run.IsBalanced, s_timeout);
        Assert.InRange(
            run.Homeless, TimeSpan.FromSeconds(1.9),
            run.Options.LeaseDuration + run.Options.PollEvery + TimeSpan.FromMilliseconds(150));
        run.Advance(1);
        Assert.Single(run.Database.Read().Nodes, node => node.State == NodeState.Down);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(60, 2)]
    public void A_handoff_waits_up_to_two_seconds_for_the_reservation_of_outbound_mail(int needed, double waited)
    {
        using var run = new MembershipRun(1, shards: 128);
        run.StartAll(2);
        var leaving = run.Nodes[0];
        (leaving.LeaveTime, leaving.IsSending) = (TimeSpan.FromSeconds(needed), true);

        run.Begin(() => leaving.Members.DrainAsync(CancellationToken.None));
        run.Until(() => run.Count(run.Nodes[1]) == 128, s_timeout);

        Assert.InRange(run.Homeless.TotalSeconds, waited, waited + 0.3);
    }

    [Theory, MemberData(nameof(Seeds))]
    public void A_drain_makes_no_shard_unavailable_for_longer_than_500_ms_and_leaves_none_behind(int seed)
    {
        using var run = new MembershipRun(seed, shards: 128);
        run.StartAll(3);
        var leaving = run.Nodes[0];
        leaving.LeaveTime = TimeSpan.FromMilliseconds(20 * seed);
        bool? drained = null;
        run.Begin(async () =>
        {
            drained = await leaving.Members.DrainAsync(CancellationToken.None);
            Assert.Equal(0, run.Count(leaving));
            await leaving.Members.DisposeAsync();
            leaving.IsRunning = false;
        });
        run.Until(() => !leaving.IsRunning, s_timeout);
        Assert.True(drained);
        run.Advance(1);
        Assert.True(run.IsBalanced());
        Assert.InRange(run.Homeless, TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(500));
        Assert.Equal(
            NodeState.Down,
            run.Database.Read().Nodes.Single(node => node.Id == leaving.Members.Owners.Self.Id).State);
    }

    [Theory, MemberData(nameof(Seeds))]
    public void A_node_paused_beyond_its_lease_rejoins_as_a_new_incarnation(int seed)
    {
        using var run = new MembershipRun(seed);
        run.StartAll(3);
        run.Advance(3);
        var paused = run.Nodes[seed % 3];
        var before = paused.Members.Owners.Self;
        var had = run.Count(paused);
        paused.Pause();
        run.Advance(2.2);
        Assert.Equal(0, run.Count(paused));
        run.Advance(2);
        Assert.True(run.HasHomes);
        Assert.Equal(before, paused.Members.Owners.Self);

        paused.Resume();
        run.Until(() => run.IsBalanced(), s_timeout);
        run.Advance(1);
        Assert.True(run.IsBalanced());
        var after = Assert.Single(paused.Fences);
        Assert.Equal(after, paused.Members.Owners.Self);
        Assert.Equal(before.Id, after.Id);
        Assert.True(after.Incarnation.Value > before.Incarnation.Value);
        Assert.Contains(paused.Log.Lines, line => line.Id is 3006 or 3033);
        Assert.InRange(paused.Told.Count(line => line == "left 8") * 8, had, int.MaxValue);
    }

    [Theory, MemberData(nameof(Seeds))]
    public void A_short_pause_moves_no_shards(int seed)
    {
        using var run = new MembershipRun(seed);
        run.StartAll(3);
        run.Advance(3);
        var moves = run.Nodes.Sum(node => node.Moves);
        run.Nodes[1].Pause();
        run.Advance(1.4);
        run.Nodes[1].Resume();
        run.Advance(5);
        Assert.Equal(moves, run.Nodes.Sum(node => node.Moves));
        Assert.True(run.IsBalanced());
    }

    [Theory, MemberData(nameof(Seeds))]
    public void A_database_outage_suspends_all_nodes_and_they_resume_with_the_same_epochs(int seed)
    {
        using var run = new MembershipRun(seed);
        run.StartAll(3);
        run.Advance(3);
        var before = run.Database.Read().Shards;
        run.Database.IsUnavailable = true;
        run.Advance(2.6);
        Assert.All(run.Nodes, node => Assert.Equal(0, run.Count(node)));
        run.Advance(seed);
        run.Database.IsUnavailable = false;
        run.Until(() => run.HasHomes, TimeSpan.FromSeconds(2));
        run.Advance(5);
        Assert.Equal(before, run.Database.Read().Shards);
        Assert.All(run.Nodes, node => Assert.Contains(node.Log.Lines, line => line.Id == 3004));
        Assert.All(run.Nodes, node => Assert.Contains(node.Log.Lines, line => line.Id == 3005));
    }

    [Theory, MemberData(nameof(Seeds))]
    public void A_node_cut_off_from_the_database_loses_its_shards_and_comes_back(int seed)
    {
        using var run = new MembershipRun(seed);
        run.StartAll(3);
        run.Advance(3);
        var cut = run.Nodes[seed % 3];
        cut.Store.IsCutOff = true;
        run.Advance(3.5);
        Assert.True(run.HasHomes);
        Assert.Equal(0, run.Count(cut));
        Assert.Contains(
            Enumerable.Range(0, 32).Select(shard => cut.Members.Owners.Find(new ShardId(0, shard)).Kind),
            kind => kind == HomeKind.There);
        cut.Store.IsCutOff = false;
        run.Until(run.IsBalanced, s_timeout);
    }

    [Theory, MemberData(nameof(Seeds))]
    public void Only_one_of_two_nodes_claims_the_shards_of_a_dead_node(int seed)
    {
        using var run = new MembershipRun(seed);
        run.StartAll(4);
        run.Advance(3);
        var dead = $"Node {run.Nodes[3].Members.Owners.Self.Id.Value},";
        run.Nodes[3].Kill();
        run.Nodes[0].Store.IsCutOff = seed % 2 == 0;
        run.Advance(4);
        var claims = run.Running.SelectMany(node => node.Log.Lines)
            .Count(line => line.Id == 3010 && line.Text.Contains(dead, StringComparison.Ordinal));
        Assert.Equal(1, claims);
        Assert.True(run.HasHomes);
    }

    [Fact]
    public void The_next_node_claims_a_dead_nodes_shards_if_the_first_cannot()
    {
        using var run = new MembershipRun(7);
        run.StartAll(3);
        run.Advance(3);
        var byId = run.Nodes.OrderBy(node => node.Members.Owners.Self.Id).ToArray();
        byId[2].Kill();
        byId[0].Pause();
        run.Advance(4);
        Assert.True(run.HasHomes);
        Assert.Equal(32, run.Count(byId[1]));
    }

    [Fact]
    public void A_wall_clock_that_is_an_hour_off_does_not_matter()
    {
        using var run = new MembershipRun(11);
        run.Start("n1", wallSkew: TimeSpan.FromHours(1));
        run.Start("n2", wallSkew: -TimeSpan.FromHours(1));
        run.Start("n3");
        run.Until(run.IsBalanced, s_timeout);
        run.Forget();
        run.Advance(20);
        Assert.Equal(TimeSpan.Zero, run.Homeless);
        run.Nodes[2].Kill();
        run.Until(run.IsBalanced, TimeSpan.FromSeconds(3));
    }

    [Theory, MemberData(nameof(Seeds))]
    public void A_killed_node_that_is_started_again_is_back_within_one_lease(int seed)
    {
        using var run = new MembershipRun(seed);
        run.StartAll(1 + (seed % 3));
        run.Advance(3);
        var before = run.Nodes[0].Members.Owners.Self;
        run.Nodes[0].Kill();
        var again = run.Start("n1");
        run.Until(() => run.IsBalanced() && run.Count(again) > 0, TimeSpan.FromSeconds(3.5));
        Assert.Equal(before.Id, again.Members.Owners.Self.Id);
        Assert.True(again.Members.Owners.Self.Incarnation.Value > before.Incarnation.Value);
        Assert.InRange(run.Homeless, TimeSpan.Zero, TimeSpan.FromSeconds(2.9));
        Assert.Contains(again.Log.Lines, line => line.Id == 3000);
    }

    [Fact]
    public void A_second_node_with_the_name_of_a_live_one_is_refused_with_advice()
    {
        using var run = new MembershipRun(3);
        run.StartAll(2);
        var second = new MemberNode(run, "N2", default);
        var refusal = Assert.Throws<NodeNameTakenException>(() => run.Scheduler.Run(second.JoinAsync));
        Assert.Contains("n2:7000", refusal.Message, StringComparison.Ordinal);
        Assert.Contains("Node.Name", refusal.Message, StringComparison.Ordinal);
        Assert.True(run.IsBalanced());
    }

    [Fact]
    public void A_drain_requested_by_another_node_is_signalled_once_and_starts()
    {
        using var run = new MembershipRun(5);
        run.StartAll(3);
        var asked = 0;
        run.Nodes[1].Members.DrainRequested += () => asked++;
        Assert.True(run.Scheduler.Run(() => run.Nodes[0].Store.RequestDrainAsync("n2", CancellationToken.None)));
        run.Until(() => run.Count(run.Nodes[1]) == 0 && run.HasHomes, s_timeout);
        run.Advance(2);
        Assert.Equal(1, asked);
        Assert.True(run.Scheduler.Run(() => run.Nodes[1].Members.DrainAsync(CancellationToken.None)));
        Assert.False(run.Scheduler.Run(() => run.Nodes[0].Store.RequestDrainAsync("n9", CancellationToken.None)));
    }

    [Fact]
    public void The_last_node_drains_immediately_and_the_next_node_takes_its_shards()
    {
        using var run = new MembershipRun(9);
        run.StartAll(1);
        Assert.False(run.Scheduler.Run(() => run.Nodes[0].Members.DrainAsync(CancellationToken.None)));
        run.Scheduler.Run(() => run.Nodes[0].Members.DisposeAsync().AsTask());
        Assert.Equal(HomeKind.Unknown, run.Nodes[0].Members.Owners.Find(new ShardId(0, 1)).Kind);
        run.Nodes[0].IsRunning = false;
        run.Start("n1");
        run.Until(run.IsBalanced, TimeSpan.FromSeconds(0.5));
    }

    [Fact]
    public void A_slow_drain_can_be_cancelled()
    {
        using var run = new MembershipRun(13);
        run.StartAll(2);
        run.Nodes[0].Store.IsCutOff = true;
        using var most = new CancellationTokenSource(TimeSpan.FromSeconds(1), run.Scheduler.Time);
        Assert.False(run.Scheduler.Run(() => run.Nodes[0].Members.DrainAsync(most.Token)));
    }

    [Theory, MemberData(nameof(Seeds))]
    public void A_handover_after_cancellation_gives_no_shard_two_owners(int seed)
    {
        using var run = new MembershipRun(seed);
        run.StartAll(2);
        run.Nodes.ForEach(node => node.Store.ReleasesLate = run.Options.LeaseDuration * 0.4
            + TimeSpan.FromMilliseconds(20 * seed));
        run.Start("n3");
        run.Until(() => run.Nodes.Any(node => node.Log.Lines.Any(line => line.Id == 3016)), s_timeout);
        run.Until(run.IsBalanced, s_timeout);
        run.Nodes.ForEach(node => node.Store.ReleasesLate = TimeSpan.Zero);
        run.Advance(3);
        Assert.True(run.IsBalanced());
    }

    [Theory, MemberData(nameof(Seeds))]
    public void Nodes_adopt_the_state_of_a_rolled_back_database(int seed)
    {
        using var run = new MembershipRun(seed);
        run.StartAll(3);
        run.Advance(1);
        var restore = run.Database.Save();
        run.Start("n4");
        run.Until(run.IsBalanced, s_timeout);

        // Until all nodes reread the table, two may claim the same shard. Fencing decides whose writes count.
        run.IsChecking = false;
        restore();
        run.Advance(0.5);
        run.IsChecking = true;
        run.Until(run.IsBalanced, s_timeout);
        Assert.Contains(run.Nodes.SelectMany(node => node.Log.Lines), line => line.Id == 3009);
        Assert.Contains(run.Nodes[3].Log.Lines, line => line.Id is 3006 or 3033);
    }
}
