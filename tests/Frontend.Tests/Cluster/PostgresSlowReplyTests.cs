using MailCluster.Frontend.Tests.Support;
using Xunit;

namespace MailCluster.Frontend.Tests.Cluster;

[Collection(nameof(PostgresNode))]
public sealed class PostgresSlowReplyTests(PostgresNode node)
{
    [Fact]
    public async Task A_node_with_a_lease_of_ten_seconds_waits_three_seconds_for_a_reply() =>
        Assert.Equal(["late"], await node.SqlAsync("SELECT 'late' FROM pg_sleep(3)"));
}
