using MailCluster.Actors.Cluster;

namespace MailCluster.Simulation;

/// <summary>
/// Runs one seed: starts a cluster and its clients, injects faults, ends them, and checks the final state.
/// </summary>
internal static class SimulationRun
{
    /// <summary>The time that the cluster gets to recover, after the longest lease.</summary>
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(17.5);

    /// <summary>The virtual time after which an unanswered request is considered stuck.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(5);

    /// <summary>With every fourth seed, clients also move messages between mailboxes.</summary>
    public static RunResult Of(ulong seed, TextWriter? trace = null, Planted planted = Planted.None) =>
        Of(
            seed, new World(seed, trace, planted, plan => Vary(plan, seed)),
            static world => world.Faults.RunAsync(world.Chance.Split()), movers: seed % 4 == 1 ? 2 : 0);

    /// <param name="disturb">Runs beside the clients.</param>
    /// <param name="startsBalanced">If true, clients start only when the nodes have their shards.</param>
    public static RunResult Of(
        ulong seed, World world, Func<World, Task> disturb, bool startsBalanced = false, int movers = 0)
    {
        Exception? failure = null;
        try
        {
            world.Scheduler.Run(() => WatchAsync(world, LiveAsync(world, disturb, startsBalanced, movers)));
        }
        catch (Exception thrown)
        {
            // Any exception fails only this seed. The other seeds continue.
            failure = thrown;
        }

        world.Meters.Dispose();
        return new RunResult(seed, failure, world.Events.Trace, world.Plan, world.Counts);
    }

    /// <summary>A fifth of the runs have a slow disk, and another fifth have nodes with different leases.</summary>
    private static Plan Vary(Plan plan, ulong seed) => (seed % 5) switch
    {
        1 => plan with { HasSlowDisk = true },
        2 => plan with { Leases = plan.Leases.Add(new MembershipOptions().LeaseDuration) },
        _ => plan,
    };

    private static async Task WatchAsync(World world, Task living)
    {
        var life = world.WatchAsync(living);
        await await Task.WhenAny(life, world.Broken, world.WaitAsync(Timeout));
        if (!life.IsCompleted)
        {
            throw new InvariantBrokenException("end", $"After {Timeout} somebody still waits for an answer.");
        }

        if (world.Broken.IsCompleted)
        {
            await world.Broken;
        }
    }

    private static async Task LiveAsync(World world, Func<World, Task> disturb, bool startsBalanced, int movers)
    {
        var chance = world.Chance;
        for (var i = 0; i < world.Plan.Nodes; i++)
        {
            world.AddNode();
        }

        if (startsBalanced)
        {
            await world.BalancedAsync();
        }

        var clients = new List<Task> { world.Features.EndHoldAsync() };
        void Start(int count, Func<Chance, Task> live)
        {
            for (; count > 0; count--)
            {
                clients.Add(world.WatchAsync(live(chance.Split())));
            }
        }

        Start(world.Plan.Senders, world.Clients.SendAsync);
        Start(world.Plan.Readers, world.Clients.ReadAsync);
        Start(world.Plan.Callers, world.Clients.CallAsync);
        Start(2, world.FolderClients.WorkAsync);
        Start(1, world.FolderClients.IdleAsync);
        Start(movers, new MovingClients(world).WorkAsync);
        await disturb(world);
        await world.Faults.HealAsync();
        await Task.WhenAll(clients);
        await world.WaitAsync(Settling + world.Plan.Leases.Max());
        world.Mail.CheckEnd();
        await world.FolderClients.CheckIdlersAsync();
        await world.Clients.CheckPermitsAsync(chance);
    }
}
