using MailCluster.Integration.Support;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration.Failover;

/// <summary>A planned switchover leaves the old primary running, read-only and with its sessions (I18).</summary>
[Collection(nameof(Alone))]
[Trait("Group", "failover")]
public sealed class SwitchoverTests(ITestOutputHelper output)
{
    [Fact]
    public async Task All_nodes_move_to_the_new_primary_and_the_ledger_is_clean()
    {
        using NodeCluster cluster = NodeCluster.Start(2, 10, hasStandby: true, lease: Lease.Default);
        using PostgresServer old = cluster.Database;
        ClusterLoad load = new(cluster, TestSeed.Get());
        load.Run(100);

        await old.SwitchOverAsync(cluster.Standby!);

        Until.True(
            () => cluster.Execute("SELECT 1 FROM pg_stat_activity WHERE application_name LIKE 'mailcluster/%'") is null,
            "no session is left on the old primary");
        cluster.Database = cluster.Standby!;
        object? switched = cluster.Execute("SELECT max(lease_until)::text FROM node");
        Until.True(
            () => cluster.Execute($"SELECT min(lease_until) > '{switched}' FROM node") is true,
            "both nodes renew their leases on the new primary");
        load.Run(200);
        load.End(output);
    }
}
