using Xunit;

namespace MailCluster.Simulation;

public sealed class WaitingTests
{
    private const int Seeds = 8;

    [Theory]
    [InlineData("SlowCommits")]
    [InlineData("SlowCommits, SlowReads")]
    [InlineData("SlowCommits, Drain")]
    [InlineData("SlowCommits, Crash")]
    [InlineData("Crash")]
    [Trait("Tier", "full")]
    public void With_default_settings_no_command_fails_and_no_running_node_loses_its_lease(string delays)
    {
        var summary = SeedRunner.Run(
            (ulong)TestSeed.Get(), Seeds, seed => WaitingRun.Of(seed, Enum.Parse<Delays>(delays)));

        Assert.True(summary.Failures.IsEmpty, string.Join('\n', summary.Failures));
        Assert.True(summary.Totals["delivered"] > 10 * Seeds && summary.Totals["opened"] > Seeds, summary.ToString());
    }

    [Fact]
    public void A_lease_of_ten_seconds_is_too_short_for_commits_of_five() => Assert.Equal(
        "I15", WaitingRun.Of(1, Delays.SlowCommits, lease: TimeSpan.FromSeconds(10)).Invariant);
}
