using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration;

[Trait("Group", "cluster")]
[Collection(nameof(Alone))]
public sealed class MasterKeyClusterTests
{
    private const string Domain = "example.test";

    [Fact]
    public void A_cluster_adopts_rotates_and_loses_its_master_key()
    {
        using Workplace keys = new();
        string first = keys.File("first.key");
        string second = keys.File("second.key");
        Tool.Run(Programs.MailCluster, "master-key", "create", first);
        Tool.Run(Programs.MailCluster, "master-key", "create", second);
        using NodeCluster cluster = NodeCluster.Start(2, users: 1, isLoopback: true);
        cluster.Admin(1, "domain", "key", "add", Domain);
        string Records(int node) => cluster.Admin(node, "domain", "key", "list", Domain, "--json");
        string published = Records(1);

        // Nothing is encrypted while a node could not read it.
        Restart(cluster, 1, first);
        Assert.Contains("DKIM keys\t0\t2\t0", MasterKey(cluster, 1, "status").Output, StringComparison.Ordinal);
        Assert.Contains("have the master key too", cluster[1].Log, StringComparison.Ordinal);
        Assert.Equal(published, Records(2));

        Restart(cluster, 2, first);
        Assert.Contains("DKIM keys\t2\t0\t0", MasterKey(cluster, 1, "status").Output, StringComparison.Ordinal);
        Assert.Equal([published, published], [Records(1), Records(2)]);

        // A rotation needs no restart, and a node that does restart meanwhile may have either key.
        Assert.Equal(0, MasterKey(cluster, 1, "add", second).ExitCode);
        Restart(cluster, 2, second);
        Assert.Equal(0, MasterKey(cluster, 2, "retire").ExitCode);
        Assert.Equal([published, published], [Records(1), Records(2)]);
        cluster[1].Stop();
        ToolResult refused = Node.Refused(cluster.Settings(1));
        Assert.Equal(71, refused.ExitCode);
        Assert.Contains("is the wrong one", refused.Output, StringComparison.Ordinal);

        Assert.Contains("nodes are running", MasterKey(cluster, 1, "discard", "-y").Output, StringComparison.Ordinal);
        cluster[2].Stop();
        Until.True(() => MasterKey(cluster, 1, "discard", "-y").ExitCode == 0, "the last lease has ended");
        cluster.StartNode(1);
        Assert.Empty(JsonNode.Parse(Records(1))!["keys"]!.AsArray());
        cluster[1].Deliver(1, "Subject: Mail runs again\r\n\r\nHello.\r\n");
    }

    private static void Restart(NodeCluster cluster, int node, string keyFile)
    {
        cluster[node].Stop();
        cluster.Settings(node).Root["Store"]!["MasterKeyFile"] = keyFile;
        cluster.StartNode(node);
    }

    private static ToolResult MasterKey(NodeCluster cluster, int node, params string[] words) => Tool.Try(
        Programs.MailCluster, null, ["master-key", .. words, "--config", cluster.Settings(node).WriteConfiguration()]);
}
