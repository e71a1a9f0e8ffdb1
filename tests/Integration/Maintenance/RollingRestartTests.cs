using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Maintenance;

/// <summary>
/// This test allows no temporary failure, so no lease may expire. It is in the group "load", which has both cores to
/// itself.
/// </summary>
[Collection(nameof(Alone))]
[Trait("Group", "load")]
[Trait("Tier", "drill")]
public sealed class RollingRestartTests(ITestOutputHelper output)
{
    private const int Nodes = 3;
    private const int Users = 25;

    [Fact]
    public void A_rolling_restart_under_load_fails_no_transaction_and_loses_no_removal()
    {
        int seed = TestSeed.Get();
        output.WriteLine($"MAILCLUSTER_SEED={seed}");
        using NodeCluster cluster = NodeCluster.Start(Nodes, Users, settings => settings.HasOwnProcess = true);
        ClusterLoad load = new(cluster, seed, slowsDown: false);
        for (int node = 1; node <= Nodes; node++)
        {
            load.Run(200);
            int exit = cluster[node].Stop();
            string log = cluster[node].LogUpToNow();
            Assert.True(exit == 0, $"exit code {exit}: {log[^Math.Min(log.Length, 4000)..]}");
            load.Run(200);
            cluster.StartNode(node);
            cluster.WaitUntilBalanced(node);
        }

        load.End(output);
        Assert.Equal(0, load.Senders.Failed);
        Assert.Equal(0, load.Readers.Failed);
    }
}
