using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Limits;
using Xunit;

namespace MailCluster.Actors.Tests.Limits.Cluster;

/// <summary>
/// Runs 64 clients from one IP address against three nodes with random crashes, shard moves and partitions (I6,
/// decision 17). A failure prints its seed, and MAILCLUSTER_SEED reruns it.
/// </summary>
[Trait("Requirement", "OXSMTP-EV-16")]
public sealed class LimitsFaultTests
{
    private static readonly int Seeds = SeedCount.Of(25);
    private const int PlantedSeeds = 25;

    [Fact]
    public void Under_node_faults_no_source_exceeds_its_limit_and_no_permit_leaks() =>
        Check(admitsUnasked: false);

    [Fact]
    public void Without_an_owner_each_node_admits_up_to_the_limit_and_reports_later() =>
        Check(admitsUnasked: true);

    [Fact]
    public void The_checker_detects_a_node_that_does_not_report_its_permits() => AssertFound(message =>
    {
        (message as HeldPermitsReport)?.Permits.Clear();
        return message;
    });

    [Fact]
    public void The_checker_detects_a_leaked_permit() => AssertFound(message =>
    {
        // The owner never learns that a connection was released: a report waits for a part that does not come.
        (message as HeldPermitsReport)?.Parts += 1;
        return message is SourceProtocol.GiveBack ? null : message;
    });

    private static void Check(bool admitsUnasked)
    {
        var (admitted, refused, unasked) = (0, 0, 0);
        foreach (var seed in TestSeed.Range(Seeds))
        {
            using var history = new LimitsHistory(seed, admitsUnasked, null);
            try
            {
                history.Check();
            }
            catch (Exception failure)
            {
                Assert.Fail($"MAILCLUSTER_SEED={seed}: {failure}");
            }

            admitted += history.Admitted;
            refused += history.Refused;
            unasked += history.Unasked;
        }

        TestContext.Current.TestOutputHelper?.WriteLine($"{admitted} admitted, {refused} refused, {unasked} unasked");
        Assert.True(TestSeed.IsSingle || (admitted > 100 * Seeds && refused > 100 * Seeds));
        Assert.Equal(admitsUnasked, unasked > 0);
    }

    private static void AssertFound(Func<object, object?> bug)
    {
        for (var seed = 1; seed <= PlantedSeeds; seed++)
        {
            using var history = new LimitsHistory(seed, admitsUnasked: false, bug);
            try
            {
                history.Check();
            }
            catch (Exception failure) when (failure.Message.Contains("I6", StringComparison.Ordinal))
            {
                TestContext.Current.TestOutputHelper?.WriteLine($"found by seed {seed}: {failure.Message}");
                return;
            }
        }

        Assert.Fail("Not found.");
    }
}
