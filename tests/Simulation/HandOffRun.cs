namespace MailCluster.Simulation;

/// <summary>
/// Drains the two oldest nodes at once while clients work, and checks that nothing fails (I7). The hand-off is as bad
/// as Akka's on a busy machine: it outlasts the deadline of a source entity, it drops requests and replies silently,
/// and leaving the cluster takes longer than a lease.
/// </summary>
internal static class HandOffRun
{
    public static RunResult Of(ulong seed, TextWriter? trace = null, Planted planted = Planted.None)
    {
        var world = new World(
            seed, trace, planted, static plan => plan with { Faults = [], Duration = TimeSpan.FromSeconds(15) });
        var result = SimulationRun.Of(seed, world, DrainAsync, startsBalanced: true);
        var broken = world.Sharding.EarlyLeaves > 0 ? "A node left before all shards were taken."
            : world.Sharding.Downed > 0 ? "A node was declared dead."
            : world.Permits.Unreachable > 0 ? "A connection was refused."
            : result.Counts.Keys.FirstOrDefault(static name => name.StartsWith("failed", StringComparison.Ordinal));
        return result with
        {
            Failure = result.Failure ?? (broken is null ? null : new InvariantBrokenException("I7", broken)),
            Command = $"MailCluster.Simulation --hand-off {seed}",
        };
    }

    private static async Task DrainAsync(World world)
    {
        var chance = world.Chance.Split();
        await world.WaitAsync(chance.Milliseconds(2000, 4000));
        world.Sharding.HandOffTime = chance.Milliseconds(0, 5000);
        world.Sharding.LeaveTime = chance.Milliseconds(100, 5000);
        world.Network.HandOffLosses = chance.Between(0, 5) / 10.0;
        world.Network.Jitter = chance.Milliseconds(0, chance.OneIn(4) ? 400 : 5);
        world.Database.Slowness = chance.Between(1, 100);
        var leaving = world.Nodes.OrderBy(static node => node.Id).Take(2).Select(static node => node.LeaveAsync());
        await Task.WhenAll(leaving);
        world.Network.HandOffLosses = 0;

        // The nodes restart after the clients have ended, because a node that is joining is not ready for them.
        while (!world.IsOver)
        {
            await world.WaitAsync(TimeSpan.FromSeconds(1));
        }

        await world.WaitAsync(TimeSpan.FromSeconds(2));
        world.Sharding.HandOffTime = TimeSpan.Zero;
    }
}
