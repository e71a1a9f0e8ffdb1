using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Access;

[Trait("Group", "cluster")]
[Collection(nameof(Alone))]
[Trait("Tier", "drill")]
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
        cluster[1].WaitForLog("have the master key too");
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

    [Fact]
    public void A_node_that_missed_the_start_of_encryption_stores_no_secret_and_sends_no_unsigned_mail()
    {
        using Workplace keys = new();
        string file = keys.File("master.key");
        Tool.Run(Programs.MailCluster, "master-key", "create", file);
        using OtherHosts hosts = new();
        Receiver receiver = hosts.Add("remote.test");
        using NodeCluster cluster = NodeCluster.Start(
            2, users: 1, settings => hosts.Connect(settings), isLoopback: true, lease: Lease.Short);
        cluster.Admin(1, "domain", "add", "keyless.test");
        cluster.Admin(1, "domain", "key", "settings", Domain, "--algorithms", "ed25519");
        JsonNode key = JsonNode.Parse(cluster.Admin(1, "domain", "key", "list", Domain, "--json"))!["keys"]![0]!;
        hosts.Dns.AddText((string)key["recordName"]!, (string)key["recordText"]!);
        cluster.Admin(1, "domain", "key", "settings", Domain, "--algorithms", "ed25519");

        cluster[2].Pause();
        Until.True(() => cluster.StateOf(2, via: 1) == "down", "the lease of node 2 has ended");
        Restart(cluster, 1, file);
        Assert.Contains("DKIM keys\t1\t0\t0", MasterKey(cluster, 1, "status").Output, StringComparison.Ordinal);
        cluster[2].Resume();

        // Node 2 has not read any secret yet.
        cluster[2].WaitForLog("this node has no master key");
        cluster.WaitUntilBalanced();
        ToolResult added = Tool.Try(
            Programs.MailCluster, null,
            [
                "domain", "key", "add", "keyless.test", "--config", cluster[2].Configuration,
                "--url", cluster[2].Http.ToString(),
            ]);
        Assert.NotEqual(0, added.ExitCode);
        Assert.Contains("Store.MasterKeyFile", added.Output, StringComparison.Ordinal);
        Assert.Contains("DKIM keys\t1\t0\t0", MasterKey(cluster, 1, "status").Output, StringComparison.Ordinal);

        // Alone, node 2 has to send the message itself.
        cluster[1].Stop();
        Submission.Send(cluster[2], 1, $"From: {Node.User(1)}\r\nSubject: Signed\r\n\r\nHello.\r\n", "a@remote.test");
        Until.True(() => receiver.Connections > 0, "node 2 has tried to send the message");
        Restart(cluster, 2, file);
        Until.True(() => !receiver.Taken.IsEmpty, "the message has arrived");
        Assert.Contains($"s={key["selector"]};", receiver.Single().Text, StringComparison.Ordinal);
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
