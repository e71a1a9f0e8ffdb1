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
    private const int Seeds = 25;
    private const int PlantedSeeds = 25;

    [Fact]
    public void Whatever_happens_to_nodes_no_source_exceeds_its_limit_and_no_permit_is_lost() =>
        Check(admitsUnasked: false);

    [Fact]
    public void Who_is_let_in_unasked_is_at_most_the_limit_at_each_node_and_counts_when_the_home_is_there() =>
        Check(admitsUnasked: true);

    [Fact]
    public void A_node_that_does_not_report_what_it_holds_is_found() => AssertFound(message =>
    {
        (message as HeldPermitsReport)?.Permits.Clear();
        return message;
    });

    [Fact]
    public void A_permit_that_leaks_is_found() => AssertFound(message =>
    {
        // The owner never learns that a connection was released: a report waits for a part that does not come.
        (message as HeldPermitsReport)?.Parts += 1;
        return message is SourceProtocol.GiveBack ? null : message;
    });

    private static void Check(bool admitsUnasked)
    {
        var alone = Environment.GetEnvironmentVariable("MAILCLUSTER_SEED");
        var (first, last) = alone is null ? (1, Seeds) : (int.Parse(alone, null), int.Parse(alone, null));
        var (admitted, refused, unasked) = (0, 0, 0);
        for (var seed = first; seed <= last; seed++)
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
        Assert.True(alone is not null || (admitted > 100 * Seeds && refused > 100 * Seeds));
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
