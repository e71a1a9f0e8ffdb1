using MailCluster.Actors.Cluster;

namespace MailCluster.Simulation;

/// <summary>The events during which clients of a cluster with default settings wait, but get no error.</summary>
[Flags]
internal enum Delays
{
    None = 0,

    /// <summary>Commits take up to five seconds. With odd seeds, each takes that long.</summary>
    SlowCommits = 1,

    /// <summary>Queries of mailboxes and of the spool take five seconds.</summary>
    SlowReads = 2,

    Crash = 4,

    Drain = 8,
}

/// <summary>
/// Checks that a slow database costs no lease, and that neither it nor a takeover fails a command (I15).
/// </summary>
internal static class WaitingRun
{
    private static readonly TimeSpan Slowest = TimeSpan.FromSeconds(5);

    public static RunResult Of(ulong seed, Delays delays, TextWriter? trace = null, TimeSpan? lease = null)
    {
        var length = lease ?? new MembershipOptions().LeaseDuration;
        var world = new World(seed, trace, Planted.None, plan => plan with
        {
            Faults = delays.HasFlag(Delays.Crash) ? [Fault.Crash] : [],
            Leases = [length],
            Duration = TimeSpan.FromSeconds(40),
            AcknowledgementDelay = TimeSpan.FromSeconds(30),
        });
        world.Tables.Timeout = world.Database.CommandTimeout = length * 0.8;
        var result = SimulationRun.Of(seed, world, _ => DelayAsync(world, seed, delays), startsBalanced: true);
        var broken = world.Permits.Unreachable > 0 ? "A connection was refused."
            : result.Counts.Keys.FirstOrDefault(static name => name.StartsWith("failed", StringComparison.Ordinal));
        return result with
        {
            Failure = result.Failure ?? (broken is null ? null : new InvariantBrokenException("I15", broken)),
            Command = $"MailCluster.Simulation --wait '{delays}' --seed {seed}",
        };
    }

    private static async Task DelayAsync(World world, ulong seed, Delays delays)
    {
        var chance = world.Chance.Split();
        await world.WaitAsync(chance.Milliseconds(1000, 4000));
        world.Database.ReadTime = delays.HasFlag(Delays.SlowReads) ? Slowest : TimeSpan.Zero;
        if (delays.HasFlag(Delays.SlowCommits))
        {
            world.Tables.CommitTime = () => seed % 2 == 1 ? Slowest : Slowest * chance.Between(0, 10) / 10;
        }

        await world.WaitAsync(chance.Milliseconds(0, 8000));
        var node = chance.Of(world.Nodes);
        var leaving = delays.HasFlag(Delays.Drain) ? node.LeaveAsync() : Task.CompletedTask;
        if (delays.HasFlag(Delays.Crash))
        {
            node.Kill();
        }

        // The database stays slow for longer than a request may wait.
        await world.WaitAsync(TimeSpan.FromSeconds(70));
        (world.Tables.CommitTime, world.Database.ReadTime) = (static () => TimeSpan.Zero, TimeSpan.Zero);
        await leaving;
        if (world.Nodes.Find(static node => !node.Process.IsDead && node.Parts!.Member.HasLeaseLapsed) is { } late)
        {
            throw new InvariantBrokenException("I15", $"The lease of {late.Name} has expired.");
        }
    }
}
