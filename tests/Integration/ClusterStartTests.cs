using MailCluster.Integration.Support;
using Npgsql;
using Xunit;

namespace MailCluster.Integration;

[Collection(nameof(Alone))]
[Trait("Group", "cluster")]
public sealed class ClusterStartTests
{
    [Fact]
    public void A_node_that_is_declared_dead_during_its_start_begins_again()
    {
        using NodeCluster cluster = NodeCluster.Start(2, 1, isLoopback: true, running: 1, lease: Lease.Short);
        using NpgsqlConnection locker = new((string)cluster.Settings(1).Root["Store"]!["ConnectionString"]!);
        locker.Open();

        // The lock stops the node after it has joined, and before its store is open.
        using NpgsqlCommand lockIds = new("BEGIN; LOCK TABLE id_block", locker);
        using NpgsqlCommand unlockIds = new("ROLLBACK", locker);
        lockIds.ExecuteNonQuery();
        cluster.Settings(2).WhileStarting = node =>
        {
            Until.True(() => CountConnections(cluster, "wait_event_type = 'Lock'") > 0, "node 2 waits for the lock");
            node.Pause();
            Until.True(() => CountConnections(cluster, "true") == 0, "node 1 has closed the connections of node 2");
            unlockIds.ExecuteNonQuery();
            node.Resume();
        };
        cluster.StartNode(2);

        cluster[2].WaitForLog("The start was interrupted, and begins again");
        cluster.WaitUntilBalanced();
        cluster[2].Deliver(1, "Subject: x\r\n\r\nbody\r\n");
        cluster.WaitUntilDelivered();
        Assert.Single(cluster[1].Mailbox(1));
    }

    private static long CountConnections(NodeCluster cluster, string condition) => (long)cluster.Execute(
        $"SELECT count(*) FROM pg_stat_activity WHERE application_name LIKE 'mailcluster/2/%' AND {condition}")!;
}
