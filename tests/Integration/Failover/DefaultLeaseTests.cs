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
        int shard = SourceLimits.ShardOf(SourceKey.Of([127, 0, 0, 1])).Number;
        int victim = (int)cluster.Execute($"SELECT owner FROM shard WHERE number = {shard}")!;
        int user = Enumerable.Range(1, Users).First(user => cluster.HomeOf(user) == victim);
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
        ];
        await Task.WhenAll(clients.Select(client => Task.Factory.StartNew(client, TaskCreationOptions.LongRunning)));
        cluster.WaitUntilDelivered();
        Assert.Equal(3, survivor.Mailbox(user).Count);
    }

    private static void Configure(NodeSettings settings)
    {
        settings.Gateway.Remove("MaxInboundConnectionPerSource");
        settings.Gateway.Remove("MessageRateLimit");
        settings.Pop3.Remove("MaxConnectionsPerUser");
    }
}
