using System.Text.Json;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Outbound;

/// <summary>Tests how an operator inspects and manages the outbound queue.</summary>
[Trait("Group", "operations")]
public sealed class OutboundQueueTests
{
    private const string Letter = "Subject: wait\r\n\r\nbody\r\n";

    [Fact]
    public void Mail_waits_until_sending_is_switched_on()
    {
        using OtherHosts hosts = new();
        Receiver receiver = hosts.Add("far.test");
        using Workplace workplace = new();
        NodeSettings settings = new(workplace) { SeedUsers = 1 };
        hosts.Connect(settings, isOn: false);
        using (Node off = Node.Start(settings))
        {
            Submission.Send(off, 1, Letter, "bob@far.test");
            Assert.Contains(
                "Outbound.Enabled is false", off.Admin("queue", "why", Assert.Single(Queued(off))),
                StringComparison.Ordinal);
            Assert.Equal(0, off.Stop());
        }

        Assert.Equal(0, receiver.Connections);
        hosts.Connect(settings);
        using Node on = Node.Start(settings);
        Assert.EndsWith(Letter, receiver.Single().Text, StringComparison.Ordinal);
        Until.True(() => Queued(on).Length == 0, "nothing waits any more");
    }

    [Fact]
    public void An_operator_holds_releases_and_bounces_mail()
    {
        using OtherHosts hosts = new();
        bool isOpen = false;
        Receiver receiver = hosts.Add("slow.test", command => ValueTask.FromResult(
            !Volatile.Read(ref isOpen) && command.StartsWith("RCPT", StringComparison.Ordinal)
                ? "450 4.2.1 not now" : null));
        using Workplace workplace = new();
        NodeSettings settings = new(workplace) { SeedUsers = 2 };
        hosts.Connect(settings);
        using Node node = Node.Start(settings);
        Submission.Send(node, 1, Letter, "bob@slow.test");
        Submission.Send(node, 2, Letter, "eve@slow.test");
        Until.True(
            () => Queued(node).All(id => Why(node, id).Contains("not now", StringComparison.Ordinal)),
            "both have been put off");
        string[] ids = Queued(node);
        Assert.Equal(2, ids.Length);
        Assert.All(ids, id => node.Admin("queue", "hold", id));
        Assert.All(ids, id => Assert.Contains("put on hold", Why(node, id), StringComparison.Ordinal));

        Volatile.Write(ref isOpen, value: true);
        Submission.Send(node, 1, Letter, "third@slow.test");
        Assert.Equal(["third@slow.test"], receiver.Single().Recipients);

        node.Admin("queue", "remove", ids[1], "--return", "--yes");
        ReportedFate returned = Assert.Single(Reports.Await(node, 2));
        Assert.Equal(("eve@slow.test", "failed"), (returned.Recipient, returned.Action));
        node.Admin("queue", "release", ids[0]);
        Until.True(() => receiver.Taken.Length == 2, "what is released goes");
        Assert.Equal(["bob@slow.test"], receiver.Taken[1].Recipients);
        Until.True(() => Queued(node).Length == 0, "nothing waits any more");
        Assert.Empty(node.Mailbox(1));
    }

    [Fact]
    public void Mail_above_a_users_recipient_limit_is_held_for_an_operator()
    {
        using OtherHosts hosts = new();
        Receiver receiver = hosts.Add("far.test");
        using Workplace workplace = new();
        NodeSettings settings = new(workplace) { SeedUsers = 2 };
        hosts.Connect(settings);
        settings.Root["Outbound"]!["MaxRecipientsPerUserAndHour"] = 3;
        // Use the daily limit, so that the start of a new hour does not affect the test.
        settings.Root["Outbound"]!["MaxRecipientsPerUserAndDay"] = 3;
        using Node node = Node.Start(settings);
        Submission.Send(node, 1, Letter, "a@far.test", "b@far.test", "c@far.test");
        Until.True(() => receiver.Taken.Length == 1, "three are allowed");
        Submission.Send(node, 1, Letter, "d@far.test");
        Submission.Send(node, 2, Letter, "e@far.test");
        Until.True(() => receiver.Taken.Length == 2, "others send as before");
        Assert.Equal(["e@far.test"], receiver.Taken[1].Recipients);

        string held = Assert.Single(Queued(node, "--held", "--user", Node.User(1)));
        Assert.Contains("MaxRecipientsPerUserAndHour", Why(node, held), StringComparison.Ordinal);
        node.Admin("queue", "release", "--user", Node.User(1));
        Until.True(() => receiver.Taken.Length == 3, "it goes when it is released");
        Assert.Equal(["d@far.test"], receiver.Taken[2].Recipients);
    }

    private static string Why(Node node, string id) => node.Admin("queue", "why", id);

    /// <summary>Returns the queue ids, oldest first.</summary>
    private static string[] Queued(Node node, params string[] options)
    {
        using JsonDocument list = JsonDocument.Parse(node.Admin(["queue", "list", "--json", .. options]));
        return [.. list.RootElement.EnumerateArray().Select(row => row.GetProperty("id").GetString()!)];
    }
}
