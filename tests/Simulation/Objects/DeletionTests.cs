using System.Globalization;
using MailCluster.Storage.Sqlite;
using Xunit;

namespace MailCluster.Simulation.Objects;

/// <summary>
/// Simulates the deletion of objects. MAILCLUSTER_SEEDS sets the number of runs, and MAILCLUSTER_SEED repeats one.
/// </summary>
public sealed class DeletionTests : IDisposable
{
    private const int FoundWithin = 3000;

    private readonly Database _empty = Database.OpenInMemory();

    /// <summary>Each run copies the database dozens of times, so it keeps only the tables that the runs use.</summary>
    public DeletionTests()
    {
        Migrator.Run(_empty, DateTimeOffset.UnixEpoch);
        var unused = new SqliteQueries(_empty).ListAsync(
            """
            SELECT 'DROP ' || type || ' IF EXISTS ' || name FROM sqlite_schema
            WHERE type IN ('table', 'view') AND name NOT LIKE 'sqlite%' AND name NOT IN ('body', 'body_store',
                'counter', 'history', 'id_block', 'loose_object', 'message_cache', 'sealed_frame')
            ORDER BY rootpage
            """,
            static row => row.Text(0));
        _empty.Execute($"{string.Join(';', SqliteSqlEngine.Completed(unused))}; VACUUM");
    }

    [Fact]
    public Task Backup_guarantees_hold_under_random_faults() => WithoutContext(() =>
    {
        var first = TestSeed.Get();
        var seeds = TestSeed.IsSingle ? 1 : Number("MAILCLUSTER_SEEDS") ?? SeedCount.Of(500);
        var (deleted, restores) = (0, 0);
        foreach (var seed in Enumerable.Range(first, seeds))
        {
            using var run = new DeletionRun((ulong)seed, _empty, DroppedRule.None);
            var failure = run.Play();
            Assert.True(failure is null, $"MAILCLUSTER_SEED={seed}: {failure}");
            (deleted, restores) = (deleted + run.Deleted, restores + run.Restores);
        }

        Assert.True(seeds < 100 || (deleted > 5 * seeds && restores > 2 * seeds), $"{deleted}, {restores}");
    });

    [Theory]
    [InlineData(DroppedRule.TheCommitTakesTheRow, "mail is lost")]
    [InlineData(DroppedRule.NamesAreRandom, "mail is lost")]
    [InlineData(DroppedRule.DeletionWaitsForBackups, "mail is lost")]
    [InlineData(DroppedRule.AClaimRestartsTheWait, "mail is lost")]
    [InlineData(DroppedRule.OnlyTheOwnerDeletes, "mail is lost")]
    [InlineData(DroppedRule.OrphansAreReleased, "objects are left")]
    [Trait("Tier", "full")]
    public Task Removing_any_deletion_rule_breaks_a_guarantee(DroppedRule rule, string expected) =>
        WithoutContext(() => Assert.Contains(
        expected,
        Enumerable.Range(1, FoundWithin).Select(seed =>
        {
            using var run = new DeletionRun((ulong)seed, _empty, rule);
            return run.Play();
        })));

    public void Dispose() => _empty.Dispose();

    /// <summary>Without a synchronization context, every continuation runs on the thread of the run.</summary>
    private static Task WithoutContext(Action test) => Task.Run(test, TestContext.Current.CancellationToken);

    private static int? Number(string variable) =>
        int.TryParse(Environment.GetEnvironmentVariable(variable), CultureInfo.InvariantCulture, out var number)
            ? number : null;
}
