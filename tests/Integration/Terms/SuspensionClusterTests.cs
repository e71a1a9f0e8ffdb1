using System.Text;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Terms;

[Collection(nameof(SharedCluster))]
[Trait("Group", "cluster")]
public sealed class SuspensionClusterTests(SharedCluster shared)
{
    [Fact]
    public void A_suspension_at_one_node_ends_the_sessions_at_another()
    {
        NodeCluster cluster = shared.Cluster;
        int ann = shared.TakeUser(), bob = shared.TakeUser();
        Node other = cluster[2];
        using Dialogue pop3 = Dialogue.Pop3(other.Pop3s, Node.User(ann), Node.Password(ann), tls: true);
        using Dialogue bystander = Dialogue.Pop3(other.Pop3s, Node.User(bob), Node.Password(bob), tls: true);
        using Dialogue smtp = Dialogue.Smtp(other.Endpoint("submissions"), tls: true);
        string plain = Convert.ToBase64String(Encoding.UTF8.GetBytes($"\0{Node.User(ann)}\0{Node.Password(ann)}"));
        smtp.Ask($"AUTH PLAIN {plain}", "235");
        using Dialogue imap = Dialogue.Connect(other.Endpoint("imaps"), tls: true);
        imap.ReadLine();
        imap.SendLine($"a LOGIN {Node.User(ann)} {Node.Password(ann)}\r\nb SELECT INBOX\r\nc IDLE");
        while (!imap.ReadLine().StartsWith('+'))
        {
            // The replies to LOGIN and SELECT.
        }

        cluster.Admin(1, "user", "suspend", Node.User(ann));

        Assert.StartsWith("* BYE The account is suspended", imap.ReadLine(), StringComparison.Ordinal);
        Assert.StartsWith("-ERR The account is suspended", pop3.ReadLine(), StringComparison.Ordinal);
        Assert.StartsWith("421 4.7.0", smtp.ReadLine(), StringComparison.Ordinal);
        bystander.Ask("NOOP", "+OK");
    }
}
