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

    private static NodeRow Row(string name, NodeState state, int lease) =>
        new(new(1), name, new(1), "", state, TimeSpan.FromSeconds(lease), "", 0);
}
