using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using static System.FormattableString;

namespace MailCluster.Simulation;

/// <summary>Runs many nodes with all 1,024 shards, kills the one that owns the most, and reports the cost.</summary>
internal static class LargeClusterRun
{
    public static RunResult Of(int nodes, TextWriter report)
    {
        var world = new World(1, null, Planted.None, plan => plan with
        {
            Nodes = nodes,
            Shards = MailboxId.Shards,
            MailboxesOfTenants = [20, 20],
            Faults = [Fault.Crash],
            Duration = TimeSpan.FromSeconds(15),
        });
        return SimulationRun.Of(1, world, _ => KillAsync(world, report), startsBalanced: true) with
        {
            Command = Invariant($"MailCluster.Simulation --nodes {nodes}"),
        };
    }

    private static async Task KillAsync(World world, TextWriter report)
    {
        await world.WaitAsync(TimeSpan.FromSeconds(5));
        var (shares, before, since) = (world.Shares(), world.Tables.Read(), world.Scheduler.Time.Now);
        world.Nodes[Array.IndexOf(shares, shares.Max())].Kill();
        await world.BalancedAsync();

        var (after, seconds) = (world.Tables.Read(), (world.Scheduler.Time.Now - since).TotalSeconds);
        var moved = after.Shards.Except(before.Shards).ToList();
        await report.WriteLineAsync(Invariant($"""
            before the failure: {Describe(shares)}
            shard groups lost: {shares.Max()}, served again after {seconds:0.00} s
            shard groups moved: {moved.Count / ShardGroup.Size}
            nodes that took them: {moved.DistinctBy(static row => row.Owner).Count()}
            changes of the cluster table: {after.Version - before.Version}
            after the failure: {Describe(world.Shares())}
            """));
    }

    private static string Describe(int[] shares) => string.Join(", ", shares.Order().CountBy(static share => share)
        .Select(static nodes => Invariant($"{nodes.Value} nodes own {nodes.Key} groups")));
}
