using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration;

/// <summary>
/// The upgrade from the real program of 0.4.0. It needs the history of the repository; <see cref="StoredDataTests"/>
/// opens stores of that version everywhere.
/// </summary>
[Collection(nameof(Alone))]
[Trait("Group", "upgrades")]
public sealed class FullStopUpgradeTests
{
    /// <summary>Enough for each node to own some of the mailboxes.</summary>
    private const int Users = 8;

    private static readonly string Old = Path.Combine(Programs.Root, "artifacts/0.4.0/mailcluster");

    public FullStopUpgradeTests() =>
        Assert.SkipUnless(File.Exists(Old), "tests/Integration/build-old.sh builds version 0.4.0");

    [Fact]
    public void A_mixed_cluster_is_refused_and_a_full_stop_keeps_all_mail_and_counts()
    {
        using NodeCluster cluster = NodeCluster.Start(2, Users, UseOldProgram, isLoopback: true);
        cluster.Settings(1).SeedUsers = 0;
        UpgradeMail mail = new(Users);
        mail.Write(cluster[1], cluster[2], cluster.WaitUntilDelivered);
        cluster[1].Admin("user", "remove", Node.User(1));

        // The new program is refused before it changes the schema, so the old node can come back.
        Assert.Equal(0, cluster[2].Stop());
        ToolResult tooEarly = Refused(cluster.Settings(2), Programs.MailCluster);
        Assert.Equal(71, tooEarly.ExitCode);
        Assert.Contains(NodeCluster.NameOf(1), tooEarly.Output, StringComparison.Ordinal);
        Assert.Contains("Stop all nodes of the old version", tooEarly.Output, StringComparison.Ordinal);
        Start(cluster, 2, Old);

        Assert.Equal(0, cluster[2].Stop());
        Assert.Equal(0, cluster[1].Stop());
        Start(cluster, 1, Programs.MailCluster);
        Assert.Contains("Start a newer program", Refused(cluster.Settings(2), Old).Output, StringComparison.Ordinal);
        Start(cluster, 2, Programs.MailCluster);
        cluster.WaitUntilBalanced();

        cluster[2].Admin("user", "restore", Node.User(1));
        mail.AssertIntact(cluster[1]);
        mail.Write(cluster[2], cluster[1], cluster.WaitUntilDelivered);
        int[] oneOfEachOwner = [.. Enumerable.Range(1, Users).DistinctBy(cluster.HomeOf)];
        Assert.Equal(2, oneOfEachOwner.Length);
        Array.ForEach(oneOfEachOwner, user => mail.Restore(cluster[2], user));
        Array.ForEach(oneOfEachOwner, user => mail.WriteMany(cluster[1], user));
        mail.AssertIntact(cluster[2]);
        UpgradeMail.AssertTotals(cluster[1]);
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

    private static void Start(NodeCluster cluster, int node, string program)
    {
        cluster.Settings(node).Program = program;
        cluster.StartNode(node);
    }

    private static ToolResult Refused(NodeSettings settings, string program)
    {
        settings.Program = program;
        File.Delete(settings.Workplace.File("ready"));
        return Node.Refused(settings);
    }
}
