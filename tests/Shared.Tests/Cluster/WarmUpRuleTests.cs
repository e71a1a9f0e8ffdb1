using MailCluster.Shared.Cluster;
using Xunit;

namespace MailCluster.Shared.Tests.Cluster;

public sealed class WarmUpRuleTests
{
    [Theory]
    [InlineData(NodeState.Up, 10, true)]
    [InlineData(NodeState.Up, -1, false)]
    [InlineData(NodeState.Joining, 10, false)]
    [InlineData(NodeState.Draining, 10, false)]
    [InlineData(NodeState.Down, 10, false)]
    public void A_node_warms_up_only_while_another_one_is_up_and_has_a_lease(NodeState other, int lease, bool warmsUp)
    {
        var hurry = WarmUpRule.FindHurry("mx1", [Row("mx1", NodeState.Down, -1), Row("mx2", other, lease)]);

        Assert.Equal(warmsUp ? null : "no other node is serving", hurry);
    }

    [Theory]
    [InlineData(NodeState.Up, 10)]
    [InlineData(NodeState.Up, -1)]
    [InlineData(NodeState.Draining, 10)]
    public void A_node_whose_previous_run_is_not_down_starts_at_once(NodeState own, int lease)
    {
        var hurry = WarmUpRule.FindHurry("mx1", [Row("MX1", own, lease), Row("mx2", NodeState.Up, 10)]);

        Assert.Equal("its previous run has not left the cluster", hurry);
    }

    [Theory]
    [InlineData(NodeState.Up, NodeState.Up, 41, true)]
    [InlineData(NodeState.Up, NodeState.Up, 42, false)]
    [InlineData(NodeState.Up, NodeState.Draining, 63, true)]
    [InlineData(NodeState.Up, NodeState.Down, 64, false)]
    [InlineData(NodeState.Draining, NodeState.Down, 0, false)]
    public void A_node_waits_for_its_share_of_the_shards_only_while_another_one_serves(
        NodeState second, NodeState third, int ownGroups, bool waits)
    {
        var self = Row("mx1", NodeState.Up, 10);
        var other = Row("mx2", second, 10) with { Id = new(2) };
        var last = Row("mx3", third, 10) with { Id = new(3) };
        var shards = Enumerable.Range(0, MailboxId.Shards).Select(
            number => new ShardRow(new(0, number), number < ownGroups * ShardGroup.Size ? self.Peer : other.Peer, 1));
        var table = new ClusterTable("cluster", 1, [self, other, last], [.. shards]);

        Assert.Equal(waits, WarmUpRule.WaitsForShards(self.Peer, table));
    }

    private static NodeRow Row(string name, NodeState state, int lease) =>
        new(new(1), name, new(1), "", state, TimeSpan.FromSeconds(lease), "", 0);
}
