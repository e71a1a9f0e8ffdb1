using MailCluster.Storage.Sqlite;
using Xunit;

namespace MailCluster.Simulation.Objects;

/// <summary>
/// Simulates wrong answers and outdated copies of the bucket (invariant I19). MAILCLUSTER_SEEDS sets the number of
/// runs, and MAILCLUSTER_SEED repeats one.
/// </summary>
public sealed class FaultTests(ITestOutputHelper output) : IDisposable
{
    private const int FoundWithin = 100;

    private readonly Database _empty =
        BucketRuns.CreateStore("body_chunk", "body_tail", "mailbox", "message", "pack_position", "packed_body");

    [Fact]
    public Task No_notice_replaces_a_message_before_its_loss_is_confirmed() => BucketRuns.WithoutContext(() =>
    {
        var seeds = BucketRuns.CountSeeds(50);
        var spoiled = 0;
        var errors = 0;
        var notices = 0;
        var repaired = 0;
        foreach (var seed in Enumerable.Range(TestSeed.Get(), seeds))
        {
            using var run = new FaultRun((ulong)seed, _empty, DroppedRule.None);
            var failure = run.Play();
            Assert.True(failure is null, $"MAILCLUSTER_SEED={seed}: {failure}");
            spoiled += run.Spoiled;
            errors += run.TemporaryErrors;
            notices += run.Notices;
            repaired += run.Repaired;
        }

        var totals = $"{spoiled} wrong answers, {errors} temporary errors, {notices} notices, {repaired} repaired";
        output.WriteLine(totals);
        var isBusy = spoiled > 10 * seeds && errors > 10 * seeds && notices > seeds && repaired > seeds;
        Assert.True(seeds < 20 || isBusy, totals);
    });

    [Theory]
    [InlineData(DroppedRule.AFailedReadOnlySuspects)]
    [InlineData(DroppedRule.AFaultMustLastADay)]
    [InlineData(DroppedRule.OnlyHealthyTimeCounts)]
    [InlineData(DroppedRule.ASuccessEndsTheFault)]
    [InlineData(DroppedRule.EarlierPlacesAreTried)]
    [Trait("Tier", "full")]
    public Task A_planted_early_verdict_is_found(DroppedRule rule) =>
        BucketRuns.WithoutContext(() => Assert.Contains(
            FaultRun.EarlyVerdict,
            Enumerable.Range(1, FoundWithin).Select(seed =>
            {
                using var run = new FaultRun((ulong)seed, _empty, rule);
                return run.Play();
            })));

    public void Dispose() => _empty.Dispose();
}
