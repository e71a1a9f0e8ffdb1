using MailCluster.Actors.Limits;
using MailCluster.Integration.Support;
using MailCluster.Shared;
using Xunit;

namespace MailCluster.Integration.Failover;

[Collection(nameof(Alone))]
[Trait("Group", "failover")]
public sealed class DefaultLeaseTests
{
    private const int Users = 12;

    [Fact]
    public async Task Senders_and_users_wait_for_the_lease_of_a_killed_node_and_get_no_error()
    {
        using NodeCluster cluster = NodeCluster.Start(2, Users, Configure, isLoopback: true, lease: Lease.Default);
        int victim = CountingNode(cluster);
        int user = Enumerable.Range(1, Users).First(user => cluster.HomeOf(user) == victim);
        int other = Enumerable.Range(1, Users).First(user => cluster.HomeOf(user) != victim);
        Node survivor = cluster[3 - victim];
        using Dialogue sender = Dialogue.Smtp(survivor.Smtp);
        Node.Deliver(sender, user, "Subject: before\r\n\r\n");
        using Dialogue reader = Dialogue.Pop3(survivor.Pop3, Node.User(user), Node.Password(user));
        reader.Ask("DELE 1", "+OK");
        using Dialogue midway = Dialogue.Smtp(survivor.Smtp);
        midway.Ask("MAIL FROM:<a@elsewhere.test>", "250");
        midway.Ask($"RCPT TO:<{Node.User(user)}>", "250");
        midway.Ask("DATA", "354");

        // This node owns the mailbox, and counts the connections and messages of all these clients.
        cluster.Kill(victim);

        Action[] clients =
        [
            () => midway.Ask("Subject: spooled\r\n\r\n.", "250"),
            () => Node.Deliver(sender, user, "Subject: open session\r\n\r\n"),
            () => survivor.Deliver(user, "Subject: new session\r\n\r\n"),
            () => reader.Ask("QUIT", "+OK"),
            () => Dialogue.Pop3(survivor.Pop3, Node.User(user), Node.Password(user)).Dispose(),
            () =>
            {
                Dialogue.Smtp(survivor.Endpoint("submission")).Dispose();
                Assert.NotEqual(victim, CountingNode(cluster));
            },
            () => AssertServedBeforeTakeover(cluster, victim, other),
        ];
        await Task.WhenAll(clients.Select(client => Task.Factory.StartNew(client, TaskCreationOptions.LongRunning)));
        cluster.WaitUntilDelivered();
        Assert.Equal(3, survivor.Mailbox(user).Count);
    }

    [Fact]
    public void A_frozen_node_delays_no_other_mailbox_and_its_next_process_does_not_wait_for_the_lease()
    {
        using NodeCluster cluster = NodeCluster.Start(2, Users, Configure, isLoopback: true);
        int victim = CountingNode(cluster);
        int user = Enumerable.Range(1, Users).First(user => cluster.HomeOf(user) == victim);
        int other = Enumerable.Range(1, Users).First(user => cluster.HomeOf(user) != victim);

        cluster[victim].Pause();
        AssertServedBeforeTakeover(cluster, victim, other);
        cluster.Kill(victim);
        cluster.Execute($"UPDATE node SET lease_until = now() + interval '1 hour' WHERE id = {victim}");
        cluster.StartNode(victim);

        cluster[3 - victim].Deliver(user, "Subject: after\r\n\r\n");
        cluster.WaitUntilDelivered();
        Assert.Single(cluster[3 - victim].Mailbox(user));
    }

    private static int CountingNode(NodeCluster cluster)
    {
        int shard = SourceLimits.ShardOf(SourceKey.Of([127, 0, 0, 1])).Number;
        return (int)cluster.Execute($"SELECT owner FROM shard WHERE number = {shard}")!;
    }

    private static void AssertServedBeforeTakeover(NodeCluster cluster, int victim, int user)
    {
        cluster[3 - victim].Deliver(user, "Subject: other mailbox\r\n\r\n");
        Assert.Single(cluster[3 - victim].Mailbox(user));
        Assert.Equal(victim, CountingNode(cluster));
    }

    private static void Configure(NodeSettings settings)
    {
        settings.Gateway.Remove("MaxInboundConnectionPerSource");
        settings.Gateway.Remove("MessageRateLimit");
        settings.Root["Smtp"]!["Bindings"]![1]!["WhenLimitHomeUnreachable"] = "Refuse";
        settings.Pop3.Remove("MaxConnectionsPerUser");
    }
}
