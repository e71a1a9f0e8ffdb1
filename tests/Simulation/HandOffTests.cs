using Xunit;

namespace MailCluster.Simulation;

public sealed class HandOffTests
{
    private const int Seeds = 50;

    [Fact]
    [Trait("Tier", "full")]
    public void A_slow_and_lossy_drain_of_two_nodes_fails_no_command()
    {
        var summary = SeedRunner.Run((ulong)TestSeed.Get(), Seeds, static seed => HandOffRun.Of(seed));

        Assert.True(summary.Failures.IsEmpty, string.Join('\n', summary.Failures));
        Assert.True(summary.Totals["copies"] > Seeds && summary.Totals["recovered replies"] > 0, summary.ToString());
    }

    [Fact]
    [Trait("Tier", "drill")]
    public void A_store_that_ignores_idempotency_keys_duplicates_a_message() => Assert.Contains(
        Enumerable.Range(1, 10 * Seeds),
        static seed => HandOffRun.Of((ulong)seed, null, Planted.IgnoredKeys).Invariant == "I2");
}
