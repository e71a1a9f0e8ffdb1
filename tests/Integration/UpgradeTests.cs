using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration;

/// <summary>
/// Tests the documented upgrade from the real program of 0.3.0. It needs the history of the repository;
/// <see cref="StoredDataTests"/> opens stores of that version everywhere.
/// </summary>
[Collection(nameof(Alone))]
[Trait("Group", "upgrades")]
public sealed class UpgradeTests
{
    private const int Users = 4;
    private static readonly string Old = Path.Combine(Programs.Root, "artifacts/0.3.0/mailcluster");

    [Fact]
    public void Old_and_new_nodes_refuse_each_other_and_all_mail_outlives_the_upgrade()
    {
        Assert.SkipUnless(File.Exists(Old), "tests/Integration/build-old.sh builds version 0.3.0");
        using NodeCluster cluster = NodeCluster.Start(2, Users, settings => settings.Program = Old, isLoopback: true);
        cluster.Settings(1).SeedUsers = 0;
        for (int user = 1; user <= Users; user++)
        {
            cluster[1].Deliver(user, $"Subject: old {user}\r\n\r\nbody\r\n");
        }

        cluster.WaitUntilDelivered();
        string[] before = Mail(cluster[2]);
        Assert.Equal(Users, before.Length);

        // A rolling update is refused before the schema changes, so the old node can come back.
        Assert.Equal(0, cluster[2].Stop());
        ToolResult tooEarly = Refused(cluster.Settings(2), Programs.MailCluster);
        Assert.Equal(71, tooEarly.ExitCode);
        Assert.Contains(NodeCluster.NameOf(1), tooEarly.Output, StringComparison.Ordinal);
        Start(cluster, 2, Old);

        Assert.Equal(0, cluster[2].Stop());
        Assert.Equal(0, cluster[1].Stop());
        Start(cluster, 1, Programs.MailCluster);
        Assert.Contains("schema", Refused(cluster.Settings(2), Old).Output, StringComparison.Ordinal);
        Start(cluster, 2, Programs.MailCluster);
        cluster.WaitUntilBalanced();

        Assert.Equal(before, Mail(cluster[2]));
        cluster[2].Deliver(1, "Subject: new\r\n\r\nbody\r\n");
        cluster.WaitUntilDelivered();
        Assert.Equal(2, cluster[1].Mailbox(1).DistinctBy(message => message.Uidl).Count());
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

    private static string[] Mail(Node node) =>
        [.. Enumerable.Range(1, Users).SelectMany(node.Mailbox).Select(message => $"{message.Uidl} {message.Text}")];
}
