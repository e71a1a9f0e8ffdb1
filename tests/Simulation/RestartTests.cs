using MailCluster.Actors.Cluster;
using MailCluster.Testing.Cluster;
using Xunit;

namespace MailCluster.Simulation;

/// <summary>A node skips its old lease only if its previous process has provably ended (decision 72).</summary>
public sealed class RestartTests
{
    private static readonly TimeSpan Lease = new MembershipOptions().LeaseDuration;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_killed_node_rejoins_before_its_lease_expires_unless_its_directory_is_a_copy(bool isCopy)
    {
        bool? hasRejoined = null;
        var result = Run(Planted.None, async (world, node) =>
        {
            node.Kill();
            node.Directory = isCopy ? node.Directory.Copy() : node.Directory;
            node.Start();
            await world.WaitAsync(Lease / 3);
            hasRejoined = node.TakesClients;
            await world.WaitAsync(Lease);
        });

        Assert.Null(result.Failure);
        Assert.Equal(!isCopy, hasRejoined);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_second_process_does_not_replace_a_paused_node_that_has_a_lease(bool isCopy) =>
        Assert.Null(Run(Planted.None, (world, node) => StartTwinAsync(world, node, isCopy)).Failure);

    [Fact]
    public void A_proof_that_accepts_a_copy_is_found() => Assert.Equal(
        "I11", Run(Planted.CopyProvesDeath, (world, node) => StartTwinAsync(world, node, isCopy: true)).Invariant);

    private static async Task StartTwinAsync(World world, Node node, bool isCopy)
    {
        var process = new SimulatedProcess(world.Scheduler);
        var directory = isCopy ? node.Directory.Copy() : node.Directory;
        var twin = new NodeParts(world, node.Name, Lease, process, world.Chance.Split(), directory);
        node.Pause();
        var joining = process.CallAsync(() => twin.Member.JoinAsync(CancellationToken.None));
        await world.WaitAsync(Lease / 3);
        if (joining.IsCompletedSuccessfully && node.Parts!.Member.LeaseLeft > TimeSpan.Zero)
        {
            throw new InvariantBrokenException("I11", $"{node.Name} was replaced while it may serve from memory.");
        }

        process.Kill();
        node.Resume();
    }

    private static RunResult Run(Planted planted, Func<World, Node, Task> play)
    {
        var seed = (ulong)TestSeed.Get();
        var world = new World(seed, null, planted, plan => plan with { Faults = [Fault.Crash], Leases = [Lease] });
        return SimulationRun.Of(seed, world, _ => play(world, world.Nodes[0]), startsBalanced: true);
    }
}
