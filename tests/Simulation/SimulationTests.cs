using System.Diagnostics;
using System.Globalization;
using Xunit;

namespace MailCluster.Simulation;

/// <summary>
/// Simulates a whole cluster many times, each time with different faults. A failure prints the seed and how to rerun
/// it. MAILCLUSTER_SEEDS sets the number of runs.
/// </summary>
public sealed class SimulationTests
{
    private const int PlantedWithin = 500;
    private const int BatchSeeds = 100;

    private static readonly int TracedSeeds = SeedCount.Of(20);

    private static readonly int Seeds = Environment.GetEnvironmentVariable("MAILCLUSTER_SEEDS") is { } given
        ? int.Parse(given, CultureInfo.InvariantCulture)
        : SeedCount.Of(BatchSeeds);

    public static TheoryData<int, int> Batches => InBatches(TestSeed.Range(Seeds));

    public static TheoryData<int, int> FurtherBatches => InBatches(TestSeed.Range(400, first: BatchSeeds + 1));

    [Theory, MemberData(nameof(Batches))]
    [MemberData(nameof(FurtherBatches), Traits = ["Tier", "drill"])]
    public void Invariants_hold_under_random_faults(int first, int seeds)
    {
        var summary = SeedRunner.Run((ulong)first, seeds, static seed => SimulationRun.Of(seed));
        TestContext.Current.SendDiagnosticMessage(summary.ToString());
        Assert.True(summary.Failures.IsEmpty, string.Join('\n', summary.Failures));
        Assert.Equal(seeds, summary.Seeds);
        if (TestSeed.IsSingle)
        {
            return;
        }

        // Every kind of fault must occur often enough, or the runs do not test it.
        foreach (var kind in Enum.GetNames<Fault>())
        {
            Assert.True(seeds < BatchSeeds || summary.Totals[$"fault {kind}"] > seeds / 20, $"Hardly any {kind}.");
        }

        Assert.True(summary.Totals["delivered"] > 20 * seeds && summary.Totals["spooled"] > 10 * seeds);
        Assert.True(summary.Totals["removed"] > 5 * seeds && summary.Totals["refused"] > 2 * seeds);
        Assert.True(summary.Totals["folder reads"] > 20 * seeds && summary.Totals["flag changes"] > 2 * seeds);
        Assert.True(summary.Totals["moves"] > 2 * seeds && summary.Totals["failed moves"] > seeds / 10);
        Assert.True(seeds < BatchSeeds || summary.Totals["proved deaths"] > 0);
        string[] copies =
        [
            "plain directly", "flagged directly", "flagged from the spool", "redirected from the spool",
            "archive from the spool", "held",
        ];
        Assert.All(copies, kind => Assert.True(summary.Totals.GetValueOrDefault(kind) >= seeds / 10, kind));
    }

    /// <summary>In these runs, a mailbox changes between two subscriptions.</summary>
    [Theory]
    [InlineData(215)]
    [InlineData(248)]
    [InlineData(874)]
    public void An_idling_client_learns_of_changes_that_were_made_while_its_node_was_not_subscribed(ulong seed) =>
        Assert.Null(SimulationRun.Of(seed).Failure);

    [Fact]
    [Trait("Tier", "drill")]
    public async Task The_same_seed_gives_the_same_run_in_every_process()
    {
        string[] traces = await Task.WhenAll(TracesAsync(), TracesAsync());
        Assert.Equal(TracedSeeds, traces[0].Split('\n', StringSplitOptions.RemoveEmptyEntries).Length);
        Assert.Equal(traces[0], traces[1]);
    }

    [Theory]
    [InlineData("NoFence", "I3")]
    [InlineData("LeakedPermit", "I6")]
    [InlineData("SpoolClaimedTwice", "I2")]
    [InlineData("BodyTakenTwice", "I2")]
    [InlineData("TrustedNotifications", "I11")]
    [InlineData("MoveRemovesFirst", "I1")]
    [InlineData("NoDeliveryFields", "I14")]
    [InlineData("NoScripts", "Sieve")]
    [InlineData("NoArchive", "I1")]
    [InlineData("IgnoredHold", "hold")]
    [Trait("Tier", "drill")]
    public void A_planted_bug_is_found(string name, string invariant)
    {
        var planted = Enum.Parse<Planted>(name);
        var found = 0L;
        SeedRunner.Run(1, PlantedWithin, seed =>
        {
            if (Volatile.Read(ref found) != 0)
            {
                return RunResult.None(seed);
            }

            var result = SimulationRun.Of(seed, null, planted);

            // The failure must come from the planted bug, so the same seed must pass without it.
            if (result.Invariant == invariant && SimulationRun.Of(seed).Failure is null)
            {
                Interlocked.CompareExchange(ref found, (long)seed, 0);
            }

            return RunResult.None(seed);
        });
        Assert.True(found > 0, $"{name} is not found within {PlantedWithin} seeds.");
        TestContext.Current.SendDiagnosticMessage($"{name}: seed {found}");
    }

    /// <summary>Divides the seeds into batches, each of which fits into the time limit of a test.</summary>
    private static TheoryData<int, int> InBatches(IEnumerable<int> seeds) =>
        new(seeds.Chunk(BatchSeeds).Select(static batch => (batch[0], batch.Length)));

    private static async Task<string> TracesAsync()
    {
        var seeds = TracedSeeds.ToString(CultureInfo.InvariantCulture);
        using var process = Process.Start(new ProcessStartInfo(Environment.ProcessPath!, ["--traces", "1", seeds])
        {
            RedirectStandardOutput = true,
        })!;
        var text = await process.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken);
        await process.WaitForExitAsync(TestContext.Current.CancellationToken);
        Assert.Equal(0, process.ExitCode);
        return text;
    }
}
