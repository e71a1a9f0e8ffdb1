using MailCluster.Shared.Cluster;
using Xunit;

namespace MailCluster.Shared.Tests.Cluster;

public sealed class ReachabilityTests
{
    private static readonly TimeSpan s_fresh = TimeSpan.FromSeconds(1.25);

    [Theory]
    [InlineData("1: 2: 3:", "")]
    [InlineData("1:23 2:1 3:1", "1")] // node 1 is cut off from both others
    [InlineData("1:23 2: 3:", "1")] // only node 1 reports the problem
    [InlineData("1: 2:1 3:1", "1")]
    [InlineData("1:2 2:1", "2")] // of two nodes, the newer one leaves
    [InlineData("1:2 2:1 3:", "2")] // 1 and 2 cannot reach each other, but both reach 3
    [InlineData("1:34 2:34 3:12 4:12", "43")] // two halves
    [InlineData("1:345 2:345 3:12 4:12 5:12", "21")] // the larger part stays
    [InlineData("1:9 2:", "")] // the unreachable node has already left
    public void The_largest_connected_partition_survives(string nodes, string outside) => Assert.Equal(
        outside, string.Concat(Reachability.Outside([.. nodes.Split(' ').Select(Row)], s_fresh).Select(
            peer => peer.Id.Value)));

    [Theory]
    [InlineData(NodeState.Joining, 2)]
    [InlineData(NodeState.Down, 2)]
    [InlineData(NodeState.Up, 1)] // not renewed lately: it may have died
    public void A_possibly_dead_node_or_non_member_evicts_no_other_node(NodeState state, double left)
    {
        var silent = Row("2:1") with { State = state, LeaseLeft = TimeSpan.FromSeconds(left) };
        Assert.Empty(Reachability.Outside([Row("1:2"), silent], s_fresh));
    }

    /// <summary>Parses a row such as "1:23", which means that node 1 cannot reach nodes 2 and 3.</summary>
    private static NodeRow Row(string text) => new(
        new(text[0] - '0'), "n", new(10 + text[0]), "n:1", NodeState.Up, TimeSpan.FromSeconds(2), "1", 2)
    {
        Unreached = [.. text[2..].Select(digit => new NodeId(digit - '0'))],
    };
}
