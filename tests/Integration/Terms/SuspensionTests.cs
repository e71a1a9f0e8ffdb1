using System.Text;
using System.Text.Json;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Terms;

/// <summary>Suspension and removal stop forwarding, automatic replies and mail that is already in the queue.</summary>
[Trait("Group", "operations")]
public sealed class SuspensionTests(SendingNode fixture) : IClassFixture<SendingNode>
{
    private const string Password = "secret123";

    private Node Node => fixture.Running;

    [Theory]
    [InlineData("user", "is suspended")]
    [InlineData("tenant", "is suspended")]
    [InlineData("removed", "has been removed")]
    public void Queued_mail_waits_until_its_sender_is_active_again(string name, string reason)
    {
        (string ann, string friend) = ($"ann@{name}.test", $"friend@far-{name}.test");
        using ManualResetEventSlim isOpen = new();
        Receiver far = fixture.Hosts.Add($"far-{name}.test", command => ValueTask.FromResult(
            command.StartsWith("RCPT", StringComparison.Ordinal) && !isOpen.IsSet ? "450 4.2.0 later" : null));
        Node.Admin("domain", "add", $"{name}.test", "--tenant", name);
        Node.Admin("user", "add", ann, "--password", Password);
        Node.Admin("user", "forward", ann, friend, "--keep");
        Node.Admin("user", "reply", ann, "--text", "I am away.");
        Node.Admin("alias", "add", $"team-{name}@example.test", ann, $"other@far-{name}.test");
        Submit(ann, friend);
        Give("a@stranger.test", $"team-{name}@example.test");
        Give(friend, ann);

        // The submitted message, two forwarded copies and the automatic reply are Ann's; one copy is the alias's.
        Until.True(() => Waiting(name, "4.2.0 later") == 5, "five copies are deferred");
        Node.Admin(name switch
        {
            "user" => ["user", "suspend", ann],
            "tenant" => ["tenant", "suspend", name],
            _ => ["user", "remove", ann, "--yes"],
        });
        Until.True(() => Waiting(name, reason) == 4, "Ann's copies are stopped");
        isOpen.Set();

        Assert.Equal([$"other@far-{name}.test"], far.Single().Recipients);
        using (Dialogue dialogue = Dialogue.Smtp(Node.Smtp))
        {
            dialogue.Ask("MAIL FROM:<a@stranger.test>", "250");
            dialogue.Ask($"RCPT TO:<{ann}>", "550");
        }

        Assert.Equal(4, Waiting(name, reason));
        Node.Admin(name switch
        {
            "user" => ["user", "suspend", ann, "--undo"],
            "tenant" => ["tenant", "resume", name],
            _ => ["user", "restore", ann],
        });
        Until.True(() => far.Taken.Length == 5, "Ann's copies leave");
    }

    [Fact]
    public void Aliases_of_a_suspended_tenant_are_refused_but_its_postmaster_is_not()
    {
        Node.Admin("domain", "add", "unpaid.test", "--tenant", "Unpaid");
        Node.Admin("alias", "add", "far@unpaid.test", "friend@nowhere.test");
        Node.Admin("alias", "add", "*@unpaid.test", Node.User(1));
        Node.Admin("alias", "add", "via@example.test", "far@unpaid.test");
        Node.Admin("tenant", "suspend", "Unpaid");

        foreach (string address in (string[])["far@unpaid.test", "anybody@unpaid.test", "via@example.test"])
        {
            using Dialogue dialogue = Dialogue.Smtp(Node.Smtp);
            dialogue.Ask("MAIL FROM:<a@stranger.test>", "250");
            dialogue.Ask($"RCPT TO:<{address}>", "550 5.2.1");
            dialogue.Ask("RCPT TO:<postmaster@unpaid.test>", "250");
        }
    }

    [Fact]
    public void Mail_that_fails_during_a_suspension_is_bounced_into_the_mailbox_of_its_sender()
    {
        fixture.Hosts.Add("far-bounced.test", command => ValueTask.FromResult(
            command.StartsWith("RCPT", StringComparison.Ordinal) ? "450 4.2.0 later" : null));
        Submission.Send(Node, 2, "Subject: never sent\r\n\r\ntext\r\n", "friend@far-bounced.test");
        Node.Admin("user", "suspend", Node.User(2));
        Until.True(() => Waiting("bounced", "is suspended") == 1, "the message is stopped");

        string id = Rows("bounced").Single().GetProperty("id").ToString();
        Node.Admin("queue", "remove", id, "--return", "--yes");

        Node.Admin("user", "suspend", Node.User(2), "--undo");
        Until.True(() => Node.Mailbox(2).Count == 1, "the bounce is delivered");
        Assert.Contains("Subject: never sent", Node.Mailbox(2)[0].Text, StringComparison.Ordinal);
    }

    private int Waiting(string name, string reason) =>
        Rows(name).Count(row => row.GetRawText().Contains(reason, StringComparison.Ordinal));

    private IEnumerable<JsonElement> Rows(string name) =>
        JsonElement.Parse(Node.Admin("queue", "list", "--json")).EnumerateArray()
            .Where(row => row.GetRawText().Contains($"@far-{name}.test", StringComparison.Ordinal));

    private void Submit(string user, string recipient)
    {
        using Dialogue dialogue = Dialogue.Smtp(Node.Endpoint("submissions"), tls: true);
        dialogue.Ask($"AUTH PLAIN {Convert.ToBase64String(Encoding.UTF8.GetBytes($"\0{user}\0{Password}"))}", "235");
        Send(dialogue, user, recipient);
    }

    private void Give(string sender, string recipient)
    {
        using Dialogue dialogue = Dialogue.Smtp(Node.Smtp);
        Send(dialogue, sender, recipient);
    }

    private static void Send(Dialogue dialogue, string sender, string recipient)
    {
        Sending.Envelope(dialogue, sender, "", recipient);
        string to = recipient.StartsWith("team", StringComparison.Ordinal) ? "list:;" : recipient;
        Sending.ByDots(dialogue, Encoding.ASCII.GetBytes($"From: {sender}\r\nTo: {to}\r\nSubject: x\r\n\r\ntext\r\n"));
    }
}
