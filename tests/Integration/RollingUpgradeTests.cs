using System.Net;
using System.Text;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration;

/// <summary>The upgrade from the real program of 0.6.0. It needs the history of the repository.</summary>
[Collection(nameof(Alone))]
[Trait("Group", "upgrades")]
public sealed class RollingUpgradeTests
{
    /// <summary>Enough for each node to own some of the mailboxes.</summary>
    private const int Users = 6;

    private static readonly string Old = Path.Combine(Programs.Root, "artifacts/0.6.0/mailcluster");

    private readonly ITestOutputHelper _output;

    public RollingUpgradeTests(ITestOutputHelper output)
    {
        _output = output;
        Assert.SkipUnless(File.Exists(Old), "tests/Integration/build-old.sh builds version 0.6.0");
    }

    [Fact]
    public void A_cluster_is_upgraded_node_by_node_under_load_and_adds_delivery_fields_only_afterwards()
    {
        using OtherHosts hosts = new();
        Receiver far = hosts.Add("far.test");
        IPEndPoint closed = hosts.AddHost("late.test");
        using NodeCluster cluster = NodeCluster.Start(
            2, 2 * Users,
            settings =>
            {
                settings.Program = Old;
                hosts.Connect(settings);
            },
            isLoopback: true);
        cluster.Settings(1).SeedUsers = 0;
        cluster.Admin(1, "alias", "add", "away@example.test", "ann@far.test", "bob@late.test");
        ClusterLoad load = new(cluster, seed: 6, Users);

        Send(cluster, "old");
        load.Run(20);
        Upgrade(cluster, 2);
        Send(cluster, "mixed");
        load.Run(20);

        // The old node reads these copies, which both nodes have written.
        AssertCopies(cluster[1], 4, withFields: 0);
        Upgrade(cluster, 1);
        Send(cluster, "new");
        load.Run(20);
        Receiver late = hosts.Listen(closed);
        load.End(_output);

        AssertCopies(cluster[1], 6, withFields: 2);
        AssertCopies(cluster[2], 6, withFields: 2);
        foreach (Receiver receiver in (Receiver[])[far, late])
        {
            Until.True(() => receiver.Taken.Length >= 6, "the forwarded and the queued copies have arrived");
            Assert.Equal(6, receiver.Taken.Select(mail => Subject(mail.Text)).Distinct().Count());
            Assert.DoesNotContain(
                receiver.Taken, mail => mail.Text.Contains("X-Original-To", StringComparison.Ordinal));
        }
    }

    [Fact]
    public void A_single_node_opens_the_store_of_the_old_program_whole()
    {
        using Workplace workplace = new();
        using OtherHosts hosts = new();
        IPEndPoint closed = hosts.AddHost("late.test");
        NodeSettings settings = new(workplace) { SeedUsers = 1, Program = Old };
        ImapNode.Configure(settings);
        hosts.Connect(settings);
        UpgradeMail mail = new(users: 1);
        using (Node old = Node.Start(settings))
        {
            mail.Write(old, old, static () => { });
            mail.AssertIntact(old);
            old.Admin("alias", "add", "away@example.test", "bob@late.test");
            Send(old, "queued", "away@example.test");
            Assert.Equal(0, old.Stop());
        }

        (settings.Program, settings.SeedUsers) = (Programs.MailCluster, 0);
        Receiver late = hosts.Listen(closed);
        using Node upgraded = Node.Start(settings);
        mail.Write(upgraded, upgraded, static () => { });
        mail.Restore(upgraded, user: 1);
        mail.AssertIntact(upgraded);
        Assert.Equal("queued", Subject(late.Single().Text));
    }

    private static void Upgrade(NodeCluster cluster, int node)
    {
        Assert.Equal(0, cluster[node].Stop());
        cluster.Settings(node).Program = Programs.MailCluster;
        cluster.StartNode(node);
        cluster.WaitUntilBalanced();
    }

    /// <summary>Each node accepts a message for the users outside the load, and one that is forwarded.</summary>
    private static void Send(NodeCluster cluster, string phase)
    {
        for (int node = 1; node <= cluster.Count; node++)
        {
            string subject = $"{phase} through {NodeCluster.NameOf(node)}";
            int[] users = [.. Enumerable.Range(Users + 1, Users)];
            foreach (IGrouping<int, int> ofOneNode in users.GroupBy(cluster.HomeOf))
            {
                Send(cluster[node], subject, [.. ofOneNode.Select(Node.User)]);
            }

            Send(cluster[node], subject, ["away@example.test", .. users.Select(Node.User)]);
        }
    }

    private static void Send(Node node, string subject, params string[] recipients)
    {
        using Dialogue smtp = Dialogue.Smtp(node.Smtp);
        smtp.Ask("MAIL FROM:<sender@elsewhere.test>", "250");
        Array.ForEach(recipients, recipient => smtp.Ask($"RCPT TO:<{recipient}>", "250"));
        smtp.Ask("DATA", "354");
        smtp.Ask($"Subject: {subject}\r\n\r\nText\r\n.", "250");
    }

    /// <summary>Each user gets two copies from each node in each phase.</summary>
    private static void AssertCopies(Node node, int subjects, int withFields)
    {
        for (int user = Users + 1; user <= 2 * Users; user++)
        {
            Until.True(() => node.Mailbox(user).Count == 2 * subjects, "all copies are delivered");
            List<StoredMessage> copies = node.Mailbox(user);
            string fields = $"Delivered-To: {Node.User(user)}\r\nX-Original-To: {Node.User(user)}\r\n";
            Assert.Equal(2 * withFields, copies.Count(copy => copy.Text.Contains(fields, StringComparison.Ordinal)));
            Assert.All(copies, copy =>
            {
                string subject = Subject(copy.Text);
                copy.AssertIs(Encoding.ASCII.GetBytes($"Subject: {subject}\r\n\r\nText\r\n"));
                Assert.Equal(subject[0] == 'n', copy.Text.Contains("Delivered-To", StringComparison.Ordinal));
            });
        }
    }

    private static string Subject(string message) => message.Split("\nSubject: ")[1].Split('\r')[0];
}
