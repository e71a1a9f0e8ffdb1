using System.Globalization;
using MailCluster.Storage.Sqlite;
using Xunit;

namespace MailCluster.Simulation.Restores;

/// <summary>
/// Simulates restores and failovers. MAILCLUSTER_SEEDS sets the number of runs, and MAILCLUSTER_SEED repeats one.
/// </summary>
public sealed class RestoreTests : IDisposable
{
    private const int FoundWithin = 500;

    private readonly Database _image = RestorableDatabase.CreateImage(RestoreRun.Start);

    [Fact]
    public void Restores_and_lagging_standbys_repeat_no_id()
    {
        var first = TestSeed.Get();
        var seeds = TestSeed.IsSingle ? 1 : Number("MAILCLUSTER_SEEDS") ?? SeedCount.Of(200);
        var (restores, losses) = (0, 0);
        foreach (var seed in Enumerable.Range(first, seeds))
        {
            using var run = new RestoreRun((ulong)seed, _image, null);
            var failure = run.Play();
            Assert.True(failure is null, $"MAILCLUSTER_SEED={seed}: {failure}");
            (restores, losses) = (restores + run.Restores, losses + run.Losses);
        }

        Assert.True(seeds < 100 || (restores > 2 * seeds && losses > seeds), $"{restores}, {losses}");
    }

    [Theory]
    [InlineData("THEN next_uidvalidity + $4", "THEN next_uidvalidity", "UID given twice")]
    [InlineData("AND next < $2", "AND false", "EMAILID given twice")]
    [InlineData("ELSE $5 END", "ELSE 9000000000000000 END", "unique-id given twice")]
    [InlineData("SELECT 1, $2 WHERE", "SELECT 1, $2 WHERE false AND", "UID given twice")]
    [InlineData("SELECT 1, $2 WHERE", "SELECT 1, $2 WHERE true OR", "a node stopped without a loss")]
    [InlineData("current_setting('synchronous_standby_names')", "'peers are not watched'", "UID given twice")]
    [Trait("Tier", "full")]
    public void A_planted_bug_is_found(string text, string replacement, string expected) => Assert.Contains(
        $"I4: {expected}",
        Enumerable.Range(1, FoundWithin).Select(seed =>
        {
            using var run = new RestoreRun((ulong)seed, _image, new(text, replacement));
            return run.Play();
        }));

    public void Dispose() => _image.Dispose();

    private static int? Number(string variable) =>
        int.TryParse(Environment.GetEnvironmentVariable(variable), CultureInfo.InvariantCulture, out var number)
            ? number : null;
}
