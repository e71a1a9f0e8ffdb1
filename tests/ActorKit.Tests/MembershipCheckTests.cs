using MailCluster.Cluster;
using MailCluster.Shared.Cluster;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace MailCluster.ActorKit.Tests;

/// <summary>Tests the recovery from an Akka membership that disagrees with the table of nodes.</summary>
public sealed class MembershipCheckTests
{
    private static readonly NodePeer Self = new(new(1), new(4));
    private static readonly NodePeer Other = new(new(2), new(5));

    private readonly FakeTimeProvider _time = new();
    private readonly MembershipCheck _check;

    public MembershipCheckTests() => _check = new(Self, TimeSpan.FromSeconds(5), _time);

    [Fact]
    public async Task Two_nodes_in_separate_clusters_merge_when_the_later_one_rejoins()
    {
        var nodes = new TwoNodes();
        nodes.Tables.HidesMembers = true;
        try
        {
            await nodes.One.StartAsync();
            await nodes.Two.StartAsync();
            var (one, two) = (nodes.One.Member, nodes.Two.Member);
            var (first, second) = (one.Owners.Self, two.Owners.Self);
            using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
            using var looks = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
            while (one.Membership != NodeMembership.Member || two.Membership != NodeMembership.Member)
            {
                await looks.WaitForNextTickAsync(limit.Token);
            }

            nodes.Tables.HidesMembers = false;
            while (two.Owners.Self == second)
            {
                await looks.WaitForNextTickAsync(limit.Token);
            }

            await nodes.UntilBalancedAsync();
            Assert.Equal(first, one.Owners.Self);
        }
        finally
        {
            await nodes.DisposeAsync();
        }
    }

    [Fact]
    public void A_node_is_missing_only_after_it_has_been_absent_without_a_break()
    {
        Compare(0, members: [Self]);
        Compare(4, members: [Self, Other]);
        Compare(1, members: [Self]);
        Compare(4, members: [Self], joining: [Other]);
        Assert.Empty(_check.Missing);

        Compare(1, members: [Self], joining: [Other]);
        Assert.Equal(Other, Assert.Single(_check.Missing));

        Compare(1, members: [Self, Other]);
        Assert.Empty(_check.Missing);
    }

    [Theory]
    [InlineData(NodeState.Joining, true)]
    [InlineData(NodeState.Draining, true)]
    [InlineData(NodeState.Down, true)]
    [InlineData(NodeState.Up, false)]
    public void Nothing_is_missing_while_either_node_joins_or_leaves(NodeState other, bool isMember)
    {
        for (var call = 0; call < 5; call++)
        {
            Compare(4, members: isMember ? [Self] : [], other: other);
        }

        Assert.Empty(_check.Missing);
    }

    [Fact]
    public void A_join_is_stuck_when_the_node_stays_joining_after_it_was_accepted()
    {
        Compare(0, members: []);
        Compare(4, members: [Other], joining: [Self]);
        Compare(4, members: [Other], joining: [Self]);
        Compare(4, members: [Other], joining: [Self]);
        Assert.False(_check.IsJoinStuck);

        Compare(2, members: [Other], joining: [Self]);
        Assert.True(_check.IsJoinStuck);
    }

    [Fact]
    public void The_time_of_a_pause_or_a_database_outage_does_not_count()
    {
        Compare(0, members: [Self]);
        Compare(60, members: [Self]);
        Assert.Empty(_check.Missing);

        Compare(1, members: [Other], joining: [Self]);
        Compare(60, members: [Other], joining: [Self]);
        Assert.False(_check.IsJoinStuck);
    }

    private static NodeRow Row(NodePeer peer, NodeState state) =>
        new(peer.Id, "node", peer.Incarnation, "node:7000", state, TimeSpan.FromSeconds(2), "1", 4);

    private void Compare(
        int secondsLater, HashSet<NodePeer> members, NodePeer[]? joining = null, NodeState other = NodeState.Up)
    {
        _time.Advance(TimeSpan.FromSeconds(secondsLater));
        _check.Compare([Row(Other, other)], joining ?? [], members);
    }
}
