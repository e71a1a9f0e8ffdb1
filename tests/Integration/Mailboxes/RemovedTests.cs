using System.Globalization;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Mailboxes;

/// <summary>One command restores mail or users that were removed by mistake (invariant I4).</summary>
[Trait("Group", "quick")]
public sealed class RemovedTests
{
    [Fact]
    public void Removed_messages_and_users_are_brought_back_from_the_command_line()
    {
        using Workplace workplace = new();
        using Node node = Node.Start(new NodeSettings(workplace) { SeedUsers = 2 });
        for (int i = 1; i <= 3; i++)
        {
            node.Deliver(1, $"Subject: number {i}\r\n\r\nbody\r\n");
        }

        List<StoredMessage> before = node.Mailbox(1);
        using (Dialogue pop3 = Dialogue.Pop3(node.Pop3, Node.User(1), Node.Password(1)))
        {
            pop3.Ask("DELE 1", "+OK");
            pop3.Ask("DELE 2", "+OK");
            pop3.Ask("QUIT", "+OK");
        }

        string[] removed = node.Admin("mailbox", "removed", Node.User(1))
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(2, removed.Length);
        string second = removed[1].Split('\t')[0];
        Assert.Contains($"id {second}", before[1].Text, StringComparison.Ordinal);
        Assert.Contains("1 messages", node.Admin("mailbox", "restore", Node.User(1), second), StringComparison.Ordinal);
        Until.True(() => node.Mailbox(1).Count == 2, "it is back");
        StoredMessage back = node.Mailbox(1)[1];
        Assert.Equal(before[1].Text, back.Text);
        Assert.True(Number(back) > Number(before[2]), "a mail program would take it for one that it has");
        Assert.Contains("1 messages", node.Admin("mailbox", "restore", Node.User(1), "--since", "1h"),
            StringComparison.Ordinal);
        Until.True(() => node.Mailbox(1).Count == 3, "all are back");
        Assert.Contains("0 messages", node.Admin("mailbox", "restore", Node.User(1)), StringComparison.Ordinal);

        node.Admin("user", "remove", Node.User(1));
        Assert.Contains(Node.User(1), node.Admin("user", "removed", "example.test"), StringComparison.Ordinal);
        node.Admin("user", "restore", Node.User(1));
        Assert.Equal(3, node.Mailbox(1).Count);
        node.Deliver(1, "Subject: next\r\n\r\nbody\r\n");
        Assert.Equal(4, node.Mailbox(1).Count);

        node.Admin("user", "remove", Node.User(1), "--for-good");
        Assert.Empty(node.Admin("user", "removed", "example.test").Trim());
    }

    private static long Number(StoredMessage message) => long.Parse(message.Uidl, CultureInfo.InvariantCulture);
}
