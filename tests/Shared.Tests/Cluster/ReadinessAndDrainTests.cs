using System.Collections.Immutable;
using MailCluster.Shared.Cluster;
using Xunit;

namespace MailCluster.Shared.Tests.Cluster;

public sealed class ReadinessAndDrainTests
{
    private static readonly TimeSpan s_lease = TimeSpan.FromSeconds(2.5);

    [Theory]
    [InlineData("Member", true, false, "up up", 0, null)]
    [InlineData("Member", true, false, "up up", 2, null)] // Reachability decides which side leaves
    [InlineData("Member", false, false, "up up", 0, "no lease")]
    [InlineData("Member", false, true, "up up", 0, null)] // all nodes have lost the database
    [InlineData("Member", false, true, "up up", 1, null)]
    [InlineData("Member", false, true, "up", 1, null)]
    [InlineData("Member", false, true, "up up", 2, "neither the database nor any other node")]
    [InlineData("Starting", true, false, "up joining up", 0, "links to node2, node4")]
    [InlineData("Starting", true, false, "draining", 0, "not joined")]
    [InlineData("Starting", false, true, "", 0, "not joined")]
    [InlineData("Rejoining", true, false, "up", 0, "links to node2")]
    [InlineData("Rejoining", false, true, "up", 0, "links to node2")]
    [InlineData("Rejoining", true, false, "joining expired", 0, null)] // no other node serves either
    public void A_node_that_cannot_serve_while_others_can_is_not_ready(
        string membership, bool hasLease, bool seesOutage, string others, int silent, string? reason)
    {
        var readiness = new NodeReadiness(Enum.Parse<NodeMembership>(membership), hasLease, seesOutage)
        {
            Others = Rows(others),
            Silent = [.. Rows(others).Take(silent).Select(node => node.Peer)],
        };

        Assert.Equal(reason is null, readiness.Reason is null);
        Assert.Contains(reason ?? "", readiness.Reason ?? "", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", 0, false)]
    [InlineData("draining expired", 0, false)]
    [InlineData("up", 600, true)]
    [InlineData("joining up", 600, true)]
    [InlineData("joining", 7, true)]
    [InlineData("joining", 8, false)]
    [InlineData("cut", 7, true)]
    [InlineData("cut", 8, false)]
    public void A_drain_waits_only_briefly_for_a_node_that_cannot_take_its_shards(
        string others, int seconds, bool waits) => Assert.Equal(waits, DrainTakers.IsWorthWaiting(
            [Row("draining", 1), .. Rows(others)], new NodeId(1), TimeSpan.FromSeconds(seconds), s_lease));

    [Fact]
    public void A_draining_node_hands_no_shards_to_an_unreachable_node() => Assert.False(DrainTakers.CanTake(
        [Row("draining", 1) with { Unreached = [new NodeId(2)] }, Row("up", 2)], new NodeId(1)));

    /// <summary>Returns nodes numbered from 2. The node under test is node 1.</summary>
    private static ImmutableArray<NodeRow> Rows(string states) =>
        [.. states.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select((state, index) => Row(state, index + 2))];

    private static NodeRow Row(string state, int id) => new(
        new NodeId(id), $"node{id}", new Incarnation(id), "127.0.0.1:7000",
        state is "expired" or "cut" ? NodeState.Up : Enum.Parse<NodeState>(state, ignoreCase: true),
        state == "expired" ? -s_lease : s_lease, "0.6.0", 1)
    {
        Unreached = state == "cut" ? [new NodeId(1)] : [],
    };
}
