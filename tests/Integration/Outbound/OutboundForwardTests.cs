using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Outbound;

/// <summary>Tests aliases that forward to remote servers, and the cases in which the server refuses to relay.</summary>
[Trait("Group", "quick")]
public sealed class OutboundForwardTests(SendingNode fixture) : IClassFixture<SendingNode>
{
    private const string Outsider = "someone@outside.test";
    private const string Letter = "From: someone@outside.test\r\nSubject: for the alias\r\n\r\nbody\r\n";

    private OtherHosts Hosts => fixture.Hosts;

    private Node Node => fixture.Running;

    [Fact]
    public void An_alias_rewrites_the_sender_and_a_bounce_reaches_the_original_one()
    {
        Receiver outside = Hosts.Add("outside.test");
        Receiver far = Hosts.Add("far.test");
        Node.Admin("alias", "add", "away@example.test", "friend@far.test");
        Give(Node, Outsider, "away@example.test", Letter);

        ReceivedMail forwarded = far.Single();
        Assert.Equal(["friend@far.test"], forwarded.Recipients);
        Assert.EndsWith(Letter, forwarded.Text, StringComparison.Ordinal);
        Assert.StartsWith("Delivered-To: away@example.test\r\n", forwarded.Text, StringComparison.Ordinal);
        Assert.StartsWith("SRS0=", forwarded.Sender, StringComparison.Ordinal);
        Assert.EndsWith("@example.test", forwarded.Sender, StringComparison.Ordinal);

        Give(Node, "", forwarded.Sender, "Subject: a bounce\r\n\r\nno such user\r\n");
        ReceivedMail bounce = outside.Single();
        Assert.Equal(("", Outsider), (bounce.Sender, Assert.Single(bounce.Recipients)));
        // It leaves as forwarded mail, which is never signed for its From:.
        Assert.StartsWith($"Delivered-To: {forwarded.Sender}\r\n", bounce.Text, StringComparison.OrdinalIgnoreCase);
        Assert.Contains("Subject: a bounce\r\n", bounce.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_rejection_of_an_alias_target_bounces_to_the_original_sender()
    {
        Receiver first = Hosts.Add("first.test");
        Hosts.Add("full.test", command => ValueTask.FromResult(
            command.StartsWith("RCPT", StringComparison.Ordinal) ? "550 5.2.1 no longer here" : null));
        Node.Admin("alias", "add", "gone@example.test", "friend@full.test");
        Give(Node, "bob@first.test", "gone@example.test", Letter);

        ReceivedMail report = first.Single();
        Assert.Equal(("", "bob@first.test"), (report.Sender, Assert.Single(report.Recipients)));
        // The bounce does not reveal the alias's target.
        Assert.Equal([new ReportedFate("gone@example.test", "failed", "5.2.1")], Reports.Read(report.Octets));
    }

    [Fact]
    [Trait("Tier", "full")]
    public void An_alias_loop_across_two_nodes_ends_with_a_bounce()
    {
        using Workplace workplace = new();
        NodeSettings settings = new(workplace) { SeedUsers = 0 };
        settings.Root[nameof(Node)]!["Name"] = "mx10.back.test";
        settings.Gateway["Endpoint"] = Hosts.AddHost("back.test").ToString();
        Hosts.Connect(settings);
        using Node other = Node.Start(settings);
        other.Admin("domain", "add", "back.test");
        other.Admin("alias", "add", "pong@back.test", "ping@example.test");
        Node.Admin("alias", "add", "ping@example.test", "pong@back.test");
        Receiver caller = Hosts.Add("caller.test");
        Give(Node, "bob@caller.test", "ping@example.test", Letter);

        ReceivedMail report = caller.Single();
        Assert.Equal("", report.Sender);
        // The loop is detected when the message reaches this node for the second time.
        Assert.Equal(
            [new ReportedFate("ping@example.test", "failed", "5.4.6")], Reports.Read(report.Octets));
        Assert.All((Node[])[Node, other], node =>
            Until.True(() => IsQueueEmpty(node), "nothing goes round any more"));
    }

    [Theory]
    [InlineData("bob@far-away.test")]
    [InlineData("bob%far-away.test@example.test")]
    [InlineData("@example.test:bob@far-away.test")]
    [InlineData("\"bob@far-away.test\"@example.test")]
    [InlineData("far-away.test!bob@example.test")]
    [InlineData("bob@[127.0.0.1]")]
    [InlineData("SRS0=AAAAAA=AA=far-away.test=bob@example.test")]
    public void A_gateway_relays_for_nobody(string recipient)
    {
        using Dialogue dialogue = Dialogue.Smtp(Node.Smtp);
        dialogue.Ask($"MAIL FROM:<{Outsider}>", "250");
        dialogue.Ask($"RCPT TO:<{recipient}>", "55");
        // No recipient was accepted.
        dialogue.Ask("DATA", "5");
    }

    [Fact]
    public void A_user_does_not_send_in_the_name_of_others()
    {
        using Dialogue dialogue = Submission.LogIn(Node, 1);
        foreach (string sender in (string[])[Node.User(2), "bob@far-away.test"])
        {
            dialogue.Ask($"MAIL FROM:<{sender}>", "250");
            dialogue.Ask("RCPT TO:<eve@far-away.test>", "550 5.7.1");
            dialogue.Ask("RSET", "250");
        }

        dialogue.Ask($"MAIL FROM:<{Node.User(1)}>", "250");
        dialogue.Ask("RCPT TO:<eve@far-away.test>", "250");
    }

    private static bool IsQueueEmpty(Node node) => node.Admin("queue", "list", "--json").Trim() == "[]";

    /// <summary>Delivers a message as a remote server would.</summary>
    private static void Give(Node node, string sender, string recipient, string message)
    {
        using Dialogue dialogue = Dialogue.Smtp(node.Smtp);
        Sending.Envelope(dialogue, sender, "", recipient);
        Sending.ByDots(dialogue, System.Text.Encoding.ASCII.GetBytes(message));
        dialogue.Ask("QUIT", "221");
    }
}
