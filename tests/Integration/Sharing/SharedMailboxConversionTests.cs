using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Sharing;

[Trait("Group", "operations")]
public sealed class SharedMailboxConversionTests
{
    [Fact]
    public void Converting_a_user_ends_its_session_and_its_password_and_a_member_finds_the_mail()
    {
        using Workplace workplace = new();
        using Node node = Node.Start(new NodeSettings(workplace));
        node.Deliver(1, "Subject: kept\r\n\r\nbody\r\n");
        Until.True(() => node.Mailbox(1).Count == 1, "the message is delivered");
        using Dialogue open = Dialogue.Pop3(node.Pop3, Node.User(1), Node.Password(1));

        node.Admin("shared-mailbox", "convert", Node.User(1));
        node.Admin("shared-mailbox", "add-member", Node.User(1), Node.User(2));

        Assert.DoesNotMatch(@"^\+OK", open.TryReadLine() ?? "");
        open.ExpectEnd();
        Assert.Single(Maildrop.Read(node.Pop3, $"{Node.User(1)}*{Node.User(2)}", Node.Password(2)));
        using Dialogue again = Dialogue.Connect(node.Pop3);
        again.Expect("+OK");
        again.Ask($"USER {Node.User(1)}", "+OK");
        again.Ask($"PASS {Node.Password(1)}", "-ERR");
    }
}
