using MailCluster.Integration.Support;
using MailCluster.Shared;
using Xunit;

namespace MailCluster.Integration.Outbound;

/// <summary>A node is stopped while a remote server is slow to answer the end of data.</summary>
[Trait("Group", "cluster")]
public sealed class OutboundDrainTests
{
    private const string AwaitsReplies = "for remote servers to confirm outbound mail";
    private const string Text = "Subject: slow\r\n\r\nbody\r\n";

    [Fact]
    public async Task A_single_node_waits_for_a_late_reply_and_serves_its_mailboxes_meanwhile()
    {
        using OtherHosts hosts = new();
        using Workplace workplace = new();
        TaskCompletionSource received = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource<string?> reply = new();
        Receiver receiver = hosts.Add(
            "slow.test", command => command == "." && received.TrySetResult() ? new(reply.Task) : default);
        NodeSettings settings = new(workplace);
        hosts.Connect(settings);
        settings.Root["Node"]!["DrainTimeout"] = "00:10:00";
        using (Node node = Node.Start(settings))
        {
            Submission.Send(node, 1, Text, "a@slow.test");
            await received.Task;

            node.Terminate();
            node.WaitForLog(AwaitsReplies);
            Tool.Run("curl", "-sSf", $"{node.Http}health/ready");
            node.Deliver(2, Text);
            Assert.Single(node.Mailbox(2));
            reply.SetResult(null);
            Assert.Equal(0, node.WaitForExit());
        }

        using Node restarted = Node.Start(settings);
        Assert.DoesNotContain("slow.test", restarted.Admin("queue", "list"), StringComparison.Ordinal);
        Assert.Single(receiver.Taken);
    }

    [Fact]
    public void The_new_owner_repeats_a_deferred_message_but_not_an_accepted_one()
    {
        using OtherHosts hosts = new();
        TaskCompletionSource<string?>[] replies = [new(), new()];
        int received = 0;
        Receiver receiver = hosts.Add("slow.test", command =>
            command == "." && Interlocked.Increment(ref received) is <= 2 and var number
                ? new(replies[number - 1].Task) : default);
        using NodeCluster cluster = NodeCluster.Start(2, 1, isLoopback: true, configure: settings =>
        {
            hosts.Connect(settings);
            settings.Root["Node"]!["DrainTimeout"] = "00:10:00";
        });
        (Node owner, Node other) = NodeCluster.NameOf(1).Equals(cluster.Execute(
            $"SELECT name FROM shard JOIN node ON node.id = owner WHERE number = {QueueKey.ShardOf("slow.test")}"))
            ? (cluster[1], cluster[2]) : (cluster[2], cluster[1]);
        owner.Deliver(1, Text);
        cluster.WaitUntilDelivered();
        Submission.Send(other, 1, Text, "a@slow.test");
        Submission.Send(other, 1, Text, "b@slow.test");
        Until.True(() => Volatile.Read(ref received) == 2, "both messages wait for their replies");

        // This session keeps the old owner running, however long the takeover takes.
        using Dialogue session = Dialogue.Pop3(owner.Pop3, Node.User(1), Node.Password(1));
        session.Ask("DELE 1", "+OK");
        owner.Terminate();
        owner.WaitForLog("Drain complete");
        Submission.Send(other, 1, Text, "c@slow.test");
        Until.True(() => Recipients().Contains("c@slow.test"), "the new owner has read the queue");
        session.Ask("QUIT", "+OK");
        owner.WaitForLog(AwaitsReplies);

        // The reply comes later than a closing node would wait for it.
        cluster.Execute("SELECT pg_sleep(12)");
        replies[0].SetResult(null);
        replies[1].SetResult("450 4.2.0 not now");

        Assert.Equal(0, owner.WaitForExit());
        cluster.WaitUntilDelivered();
        Assert.Equal(["a@slow.test", "b@slow.test", "c@slow.test"], Recipients().Order(StringComparer.Ordinal));

        IEnumerable<string> Recipients() => receiver.Taken.SelectMany(mail => mail.Recipients);
    }
}
