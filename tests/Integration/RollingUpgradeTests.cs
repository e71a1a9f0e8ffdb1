using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration;

/// <summary>
/// The upgrade from the real program of 0.4.0. It needs the history of the repository; <see cref="StoredDataTests"/>
/// opens stores of that version everywhere.
/// </summary>
[Collection(nameof(Alone))]
[Trait("Group", "upgrades")]
public sealed class RollingUpgradeTests
{
    /// <summary>Enough for each node to own some of the mailboxes.</summary>
    private const int Users = 8;

    /// <summary>Receives mail while the schema changes, and is erased later.</summary>
    private const int BusyUser = Users + 1;

    private static readonly string Old = Path.Combine(Programs.Root, "artifacts/0.4.0/mailcluster");

    public RollingUpgradeTests() =>
        Assert.SkipUnless(File.Exists(Old), "tests/Integration/build-old.sh builds version 0.4.0");

    [Fact]
    public void Old_and_new_nodes_write_side_by_side_and_all_mail_and_counts_stay_right()
    {
        using NodeCluster cluster = NodeCluster.Start(2, BusyUser, UseOldProgram, isLoopback: true);
        cluster.Settings(1).SeedUsers = 0;
        UpgradeMail mail = new(Users);
        mail.Write(cluster[1], cluster[2], cluster.WaitUntilDelivered);
        mail.AssertIntact(cluster[1]);

        int accepted = UpgradeWhileMailArrives(cluster, node: 2, other: 1);
        (Node old, Node upgraded) = (cluster[1], cluster[2]);
        Assert.Equal(accepted, Maildrop.Count(upgraded.Pop3, Node.User(BusyUser), Node.Password(BusyUser)));
        mail.Write(old, upgraded, cluster.WaitUntilDelivered);
        mail.Write(upgraded, old, cluster.WaitUntilDelivered);
        int[] oneOfEachOwner = [.. Enumerable.Range(1, Users).DistinctBy(cluster.HomeOf)];
        Assert.Equal(2, oneOfEachOwner.Length);
        Array.ForEach(oneOfEachOwner, user => mail.Restore(upgraded, user));
        foreach (int user in oneOfEachOwner)
        {
            mail.WriteMany(old, user);
            mail.WriteMany(upgraded, user);
        }

        mail.AssertIntact(old);
        old.Admin("user", "remove", Node.User(1));
        upgraded.Admin("user", "remove", Node.User(2));
        old.Admin("user", "remove", Node.User(BusyUser), "--for-good");
        UpgradeMail.AssertTotals(upgraded);
        upgraded.Admin("user", "restore", Node.User(1));
        old.Admin("user", "restore", Node.User(2));

        Assert.Equal(0, old.Stop());
        StartNewProgram(cluster, 1);
        cluster.WaitUntilBalanced();
        mail.AssertIntact(cluster[1]);
    }

    [Fact]
    public void A_single_node_opens_the_store_of_the_old_program_whole()
    {
        using Workplace workplace = new();
        NodeSettings settings = new(workplace) { SeedUsers = 1 };
        UseOldProgram(settings);
        UpgradeMail mail = new(users: 1);
        using (Node old = Node.Start(settings))
        {
            mail.Write(old, old, static () => { });
            mail.AssertIntact(old);
            Assert.Equal(0, old.Stop());
        }

        (settings.Program, settings.SeedUsers) = (Programs.MailCluster, 0);
        using Node upgraded = Node.Start(settings);
        mail.Write(upgraded, upgraded, static () => { });
        mail.Restore(upgraded, user: 1);
        mail.WriteMany(upgraded, user: 1);
        mail.AssertIntact(upgraded);
    }

    private static void UseOldProgram(NodeSettings settings)
    {
        settings.Program = Old;
        ImapNode.Configure(settings);
    }

    private static void StartNewProgram(NodeCluster cluster, int node)
    {
        cluster.Settings(node).Program = Programs.MailCluster;
        cluster.StartNode(node);
    }

    /// <returns>The number of messages that the other node accepted meanwhile.</returns>
    private static int UpgradeWhileMailArrives(NodeCluster cluster, int node, int other)
    {
        Assert.Equal(0, cluster[node].Stop());
        Task starting = Task.Run(() => StartNewProgram(cluster, node));
        int accepted = 0;
        Until.True(
            () =>
            {
                accepted += TryDeliver(cluster[other]) ? 1 : 0;
                return starting.IsCompleted;
            },
            "the upgraded node is ready", cluster.Settings(node).LongestStart);
        starting.GetAwaiter().GetResult();
        cluster.WaitUntilBalanced();
        cluster.WaitUntilDelivered();
        return accepted;
    }

    /// <summary>Returns false if the message is deferred, which is allowed while the schema changes.</summary>
    private static bool TryDeliver(Node node)
    {
        using Dialogue smtp = Dialogue.Smtp(node.Smtp);
        return Passes("MAIL FROM:<sender@elsewhere.test>") && Passes($"RCPT TO:<{Node.User(BusyUser)}>")
            && Passes("DATA") && Passes("Subject: meanwhile\r\n\r\nbody\r\n.");

        bool Passes(string command)
        {
            string reply = smtp.Ask(command);
            Assert.False(reply.StartsWith('5'), reply);
            return !reply.StartsWith('4');
        }
    }
}
