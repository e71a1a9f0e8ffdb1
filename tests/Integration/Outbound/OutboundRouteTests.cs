using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Outbound;

/// <summary>Tests which server of a domain gets the mail, and the bounce when none does.</summary>
[Trait("Group", "quick")]
public sealed class OutboundRouteTests(SendingNode fixture) : IClassFixture<SendingNode>
{
    private const string Letter = "Subject: out\r\n\r\nbody\r\n";

    private OtherHosts Hosts => fixture.Hosts;

    private Node Node => fixture.Running;

    [Fact]
    public void The_host_with_the_lowest_preference_gets_the_mail()
    {
        Receiver second = Hosts.Listen(Hosts.AddHost("two.test", 20));
        Receiver first = Hosts.Listen(Hosts.AddHost("two.test", 10));
        Submission.Send(Node, 1, Letter, "bob@two.test");

        Assert.Equal(Node.User(1), first.Single().Sender);
        Assert.Equal(0, second.Connections);
    }

    [Fact]
    public void When_the_first_host_refuses_connections_the_second_takes_the_mail()
    {
        Hosts.AddHost("half.test", 10);
        Receiver second = Hosts.Listen(Hosts.AddHost("half.test", 20));
        Submission.Send(Node, 2, Letter, "bob@half.test");

        Assert.Equal(["bob@half.test"], second.Single().Recipients);
    }

    [Fact]
    public void Mail_for_a_null_MX_or_nonexistent_domain_bounces()
    {
        Hosts.Dns.AddExchanger("null.test", 0, "");
        Submission.Send(Node, 3, Letter, "bob@null.test");
        Submission.Send(Node, 4, Letter, "bob@nowhere.test");

        Assert.Equal([new ReportedFate("bob@null.test", "failed", "5.1.10")], Reports.Await(Node, 3));
        Assert.Equal([new ReportedFate("bob@nowhere.test", "failed", "5.1.2")], Reports.Await(Node, 4));
    }

    [Fact]
    public void A_greylisting_server_gets_the_mail_at_the_second_attempt()
    {
        int attempts = 0;
        Receiver receiver = Hosts.Add("grey.test", command => ValueTask.FromResult(
            command.StartsWith("RCPT", StringComparison.Ordinal) && Interlocked.Increment(ref attempts) == 1
                ? "450 4.2.0 greylisted, come again" : null));
        Submission.Send(Node, 5, Letter, "bob@grey.test");

        Assert.EndsWith(Letter, receiver.Single().Text, StringComparison.Ordinal);
        Assert.Equal(2, attempts);
        Assert.Empty(Node.Mailbox(5));
    }

    [Fact]
    public void A_bounce_lists_only_the_rejected_recipients()
    {
        Receiver receiver = Hosts.Add("strict.test", command => ValueTask.FromResult(
            command.StartsWith("RCPT TO:<nobody", StringComparison.Ordinal) ? "550 5.1.1 no such user" : null));
        Submission.Send(Node, 6, Letter, "bob@strict.test", "nobody@strict.test", "eve@strict.test");

        Assert.Equal([new ReportedFate("nobody@strict.test", "failed", "5.1.1")], Reports.Await(Node, 6));
        Assert.Equal(["bob@strict.test", "eve@strict.test"], receiver.Single().Recipients);
    }

    [Fact]
    public void A_success_DSN_is_sent_on_request()
    {
        Receiver receiver = Hosts.Add("well.test");
        using Dialogue dialogue = Submission.LogIn(Node, 7);
        dialogue.Ask($"MAIL FROM:<{Node.User(7)}> RET=HDRS ENVID=x1", "250");
        dialogue.Ask($"RCPT TO:<{Node.User(8)}> NOTIFY=SUCCESS", "250");
        dialogue.Ask("RCPT TO:<bob@well.test> NOTIFY=SUCCESS,FAILURE", "250");
        Sending.ByDots(dialogue, "Subject: tell me\r\n\r\nbody\r\n"u8);

        Assert.Equal(["bob@well.test"], receiver.Single().Recipients);
        List<ReportedFate> reports = [];
        Until.True(
            () => (reports = [.. Node.Mailbox(7).SelectMany(message => Reports.Read(message.Octets))]).Count > 1,
            "both reports are there");
        Assert.Equal(
            [
                new ReportedFate("bob@well.test", "relayed", "2.0.0"),
                new ReportedFate(Node.User(8), "delivered", "2.0.0"),
            ],
            reports.OrderBy(report => report.Recipient));
        Assert.Single(Node.Mailbox(8));
    }

    [Fact]
    public void One_local_and_two_remote_recipients_each_get_one_copy()
    {
        Receiver one = Hosts.Add("one.test");
        Receiver other = Hosts.Add("another.test");
        Submission.Send(Node, 9, Letter, "bob@one.test", Node.User(10), "eve@another.test");

        Assert.EndsWith(Letter, one.Single().Text, StringComparison.Ordinal);
        Assert.EndsWith(Letter, other.Single().Text, StringComparison.Ordinal);
        Assert.EndsWith(Letter, Assert.Single(Node.Mailbox(10)).Text, StringComparison.Ordinal);
        Assert.Empty(Node.Mailbox(9));
    }
}
