using System.Diagnostics;
using System.Globalization;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration;

/// <summary>
/// The primary database dies under load and its synchronous standby takes over. No acknowledged message is lost or
/// duplicated, and the nodes recover without help (invariants I1, I2, I3, I5).
/// </summary>
[Collection(nameof(Alone))]
[Trait("Group", "failover")]
[Trait("Tier", "drill")]
public sealed class DatabaseFailoverTests(ITestOutputHelper output)
{
    private const int Nodes = 2;
    private const int Users = 20;

    private int Seed { get; } = TestSeed.Get();

    [Fact]
    public void After_a_database_failover_all_mail_exists_once_and_nodes_recover()
    {
        using NodeCluster cluster = NodeCluster.Start(Nodes, Users, hasStandby: true, lease: Lease.Short);
        PostgresServer standby = cluster.Standby!;
        int[] processes = [.. Enumerable.Range(1, Nodes).Select(node => cluster[node].ProcessId)];
        string ready = Tool.Run("curl", "-sS", $"{cluster[1].Http}health/ready");
        Assert.DoesNotContain("synchronous_standby_names", ready, StringComparison.Ordinal);

        output.WriteLine($"MAILCLUSTER_SEED={Seed}");
        ClusterLoad load = new(cluster, Seed);
        load.Run(300);
        using Dialogue open = Dialogue.Smtp(cluster[1].Smtp);
        Assert.False(Accepts(cluster[2], "late@example.test"));
        cluster.Database.Kill();
        standby.Promote();
        long promoted = Stopwatch.GetTimestamp();
        for (int node = 1; node <= Nodes; node++)
        {
            int number = node;
            Until.True(() => IsServed(cluster[number]), $"node{node} lets a user in and takes mail");
            output.WriteLine(string.Create(CultureInfo.InvariantCulture,
                $"node{node} serves {Stopwatch.GetElapsedTime(promoted).TotalSeconds:0.0} s after the promotion"));
        }

        // A session that was already open continues too.
        Until.True(
            () => open.Ask("MAIL FROM:<a@elsewhere.test>").StartsWith("250", StringComparison.Ordinal),
            "MAIL is accepted in a session from before");
        load.Run(300);

        // The new primary notifies the nodes of directory changes.
        cluster.Admin(1, "alias", "add", "late@example.test", Node.User(1));
        Until.True(() => Accepts(cluster[2], "late@example.test"), "the other node knows of the new alias",
            TimeSpan.FromSeconds(30));

        // Leases and fencing work on the new primary.
        cluster[2].Pause();
        Until.True(() => cluster.StateOf(2, via: 1) == "down", "the other node has claimed its shards");
        load.Run(200);
        cluster[2].Resume();
        cluster.WaitUntilBalanced();
        load.Run(200);
        Assert.Equal(processes, Enumerable.Range(1, Nodes).Select(node => cluster[node].ProcessId));
        Assert.All(Enumerable.Range(1, Nodes), node => Assert.False(cluster[node].HasExited));

        // A starting node finds whichever of the two servers is running.
        Assert.Equal(0, cluster[2].Stop());
        cluster.StartNode(2);
        cluster.WaitUntilBalanced();
        load.Run(100);
        load.End(output);
    }

    private static bool Accepts(Node node, string recipient)
    {
        using Dialogue dialogue = Dialogue.Connect(node.Smtp);
        return dialogue.ReadReply().StartsWith("220", StringComparison.Ordinal)
            && dialogue.Ask("EHLO client.example.test").StartsWith("250", StringComparison.Ordinal)
            && dialogue.Ask("MAIL FROM:<a@elsewhere.test>").StartsWith("250", StringComparison.Ordinal)
            && dialogue.Ask($"RCPT TO:<{recipient}>").StartsWith("250", StringComparison.Ordinal);
    }

    private static bool IsServed(Node node)
    {
        try
        {
            using Dialogue pop3 = Dialogue.Connect(node.Pop3);
            return Accepts(node, Node.User(1))
                && pop3.ReadReply().StartsWith("+OK", StringComparison.Ordinal)
                && pop3.Ask($"USER {Node.User(Users)}").StartsWith("+OK", StringComparison.Ordinal)
                && pop3.Ask($"PASS {Node.Password(Users)}").StartsWith("+OK", StringComparison.Ordinal);
        }
        catch (IOException)
        {
            return false;
        }
    }
}
