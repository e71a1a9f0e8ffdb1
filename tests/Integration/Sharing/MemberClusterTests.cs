using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Sharing;

[Collection(nameof(SharedCluster))]
[Trait("Group", "cluster")]
public sealed class MemberClusterTests(SharedCluster shared)
{
    private const string Info = "info@example.test";

    [Fact]
    public void A_right_that_one_node_removes_is_gone_at_the_next_command_on_another()
    {
        NodeCluster cluster = shared.Cluster;
        int ann = shared.TakeUser(), bob = shared.TakeUser();
        cluster.Admin(1, "shared-mailbox", "add", Info);
        cluster.Admin(1, "shared-mailbox", "add-member", Info, Node.User(ann));
        cluster.Admin(1, "shared-mailbox", "add-member", Info, Node.User(bob));
        using Dialogue removed = Open(ann), unnoticed = Open(bob);

        cluster.Admin(1, "shared-mailbox", "remove-member", Info, Node.User(ann));
        removed.Expect("-ERR Access to the mailbox was withdrawn");
        unnoticed.Ask("STAT", "+OK");

        // No node gets a notice of this change, so only a check before the command can find it.
        cluster.Execute("DELETE FROM share WHERE mailbox IN (SELECT id FROM account WHERE folded = 'info')");
        unnoticed.Ask("STAT", "-ERR Access to the mailbox was withdrawn");

        Dialogue Open(int user) =>
            Dialogue.Pop3(cluster[2].Pop3s, $"{Info}*{Node.User(user)}", Node.Password(user), tls: true);
    }

    [Fact]
    public void A_member_whose_rights_cannot_be_read_is_asked_to_try_later()
    {
        using NodeCluster cluster = NodeCluster.Start(1, 1, ImapNode.Configure);
        cluster.Admin(1, "shared-mailbox", "add", Info);
        cluster.Admin(1, "shared-mailbox", "add-member", Info, Node.User(1));
        using Dialogue member = Dialogue.Pop3(cluster[1].Pop3s, $"{Info}*{Node.User(1)}", Node.Password(1), tls: true);
        member.Ask("STAT", "+OK");

        cluster.Execute("ALTER TABLE share RENAME TO unreadable");

        member.Ask("STAT", "-ERR [SYS/TEMP] Access to the mailbox cannot be checked now");
    }

    /// <summary>New names cannot contain an asterisk, but those of earlier versions can.</summary>
    [Fact]
    public void Users_with_an_asterisk_log_in_and_a_master_login_fails_without_its_audit_entry()
    {
        const string Master = "a*b@example.test", Owner = "c*d@example.test";
        using NodeCluster cluster = NodeCluster.Start(1, 2, ImapNode.Configure);
        cluster.Execute("UPDATE account SET local_part = 'a*b', folded = 'a*b' WHERE folded = 'user0001'");
        cluster.Execute("UPDATE account SET local_part = 'c*d', folded = 'c*d' WHERE folded = 'user0002'");
        cluster.Admin(1, "master-login", "grant", Master);

        using Dialogue own = Dialogue.Pop3(cluster[1].Pop3s, Owner, Node.Password(2), tls: true);
        using Dialogue other = Dialogue.Pop3(cluster[1].Pop3s, $"{Owner}*{Master}", Node.Password(1), tls: true);
        Assert.Contains(Master, cluster.Admin(1, "user", "logins", Owner), StringComparison.Ordinal);

        cluster.Execute("ALTER TABLE audit ADD CONSTRAINT refuses_all CHECK (false) NOT VALID");
        using Dialogue refused = Dialogue.Connect(cluster[1].Pop3s, tls: true);
        refused.Expect("+OK");
        refused.Ask($"USER {Owner}*{Master}", "+OK");
        refused.Ask($"PASS {Node.Password(1)}", "-ERR [SYS/TEMP]");
    }
}
